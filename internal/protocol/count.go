package protocol

import "slices"

// copiesThatCount returns the grants whose copies are neither used nor superseded (see the
// package comment). Of equal copies, such as the owner's and a backup's, it returns the first.
func (t *take) copiesThatCount() []grant {
	list := make([]grant, 0, 1)
	for i := range t.grants {
		g := &t.grants[i]
		if !g.Term.held() || !t.unused(g) || t.superseded(g) {
			continue
		}
		same := slices.IndexFunc(list, func(h grant) bool { return h.Term == g.Term && h.Have == g.Have })
		if same < 0 {
			list = append(list, *g)
		} else {
			list[same].Floor = max(list[same].Floor, g.Floor)
		}
	}
	return list
}

// addVetoes adds the discarded copies of other raisers, if their entries differ. A copy may only
// seem used: its grant was lost, and the taker served without it in a split. Then nobody else knows its
// deletions and overwrites. So it joins the merge, where it can remove values but adds none.
func (t *take) addVetoes(all []grant) {
	counting := t.grants
	for _, g := range all {
		like := func(h grant) bool { return h.Term.Raiser == g.Term.Raiser || h.Have == g.Have }
		if len(counting) > 0 && g.Term.held() && !slices.ContainsFunc(counting, like) {
			g.veto = true
			t.grants = append(t.grants, g)
		}
	}
}

// unused reports whether no taker has served with this copy. A taker that is a giver now
// says so itself. If a taker is gone, one of its backups must be a giver that never
// accepted a Sync with a higher term: the taker could not serve before that Sync.
func (t *take) unused(g *grant) bool {
	for i := range g.Spends {
		sp := &g.Spends[i]
		if taker := t.giver(sp.To); taker != nil {
			if taker.Taken >= sp.Nonce {
				return false
			}
			continue
		}
		idle := func(m Member) bool {
			b := t.giver(m)
			return b != nil && b.Backed <= g.Term.Count
		}
		if !slices.ContainsFunc(sp.Backups, idle) {
			return false
		}
	}
	return true
}

// superseded reports whether a giver has a copy that was made from g's. Its raiser is the
// same, or is a taker that was granted g's copy. It has all that g's copy has.
func (t *take) superseded(g *grant) bool {
	for i := range t.grants {
		h := &t.grants[i]
		taken := func(sp Spend) bool { return sp.To == h.Term.Raiser && sp.First <= h.Made }
		if h.Term.Count > g.Term.Count && (h.Term.Raiser == g.Term.Raiser || slices.ContainsFunc(g.Spends, taken)) {
			return true
		}
	}
	return false
}

func (t *take) giver(m Member) *grant {
	for i := range t.grants {
		if t.grants[i].from == m {
			return &t.grants[i]
		}
	}
	return nil
}

// maxSpends is how many takers a copy remembers. After more takes it no longer counts.
const maxSpends = 8

// spend records that the copy was granted to a member. If the member took the slot several
// times, First keeps the first take, because the copy is used once any of them was. If the
// member has not served since, Nonce and Backups follow the latest take, which may have
// other backups.
func (s *Slot) spend(to Member, m *Message) {
	i := slices.IndexFunc(s.spends, func(sp Spend) bool { return sp.To == to })
	switch n := len(s.spends); {
	case i >= 0:
		if sp := &s.spends[i]; m.Taken < sp.Nonce && len(sp.Backups)+len(s.backups) > 0 {
			sp.Nonce, sp.Backups = m.Nonce, s.backups
		}
	case n < maxSpends:
		s.spends = append(s.spends, Spend{To: to, Nonce: m.Nonce, First: m.Nonce, Backups: s.backups})
	case n == maxSpends:
		s.spends = append(s.spends, Spend{}) // no member has the number 0, so the copy never counts again
	}
}
