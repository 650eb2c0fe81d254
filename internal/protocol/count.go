package protocol

import "slices"

// copiesThatCount returns the granted copies that a new owner must merge. That is every copy that is
// not superseded. Of equal copies, such as the owner's and a backup's, it returns the first.
func copiesThatCount(granted []grant) []grant {
	var list []grant
	for i := range granted {
		g := &granted[i]
		if !g.Term.held() || superseded(g, granted) {
			continue
		}
		g.ofOwner = g.from == g.Term.Raiser
		same := slices.IndexFunc(list, func(h grant) bool { return h.Term == g.Term && h.Have == g.Have })
		if same < 0 {
			list = append(list, *g)
		} else {
			list[same].Floor = list[same].Floor.Max(g.Floor)
			list[same].ofOwner = list[same].ofOwner || g.ofOwner
			list[same].Freed = slices.Concat(list[same].Freed, g.Freed)
			list[same].Ancestors = slices.Concat(list[same].Ancestors, g.Ancestors)
		}
	}
	return list
}

// superseded reports whether a later copy was made from g's. Either g's raiser has made it, or a taker
// whose take was interrupted.
//
// That taker may be gone with its backups. Then g's copy still must not count: the taker may have freed
// a newer copy from the other side of a split. So a member that was freed also says what was merged.
func superseded(g *grant, granted []grant) bool {
	return slices.ContainsFunc(granted, func(h grant) bool {
		later := h.Term.Raiser == g.Term.Raiser && h.Term.Count > g.Term.Count
		beganAnew := h.Origin.Lost && g.Origin.Since != 0 && h.Origin.Since > g.Origin.Since // the raiser had dropped its copy
		later = later && !beganAnew
		later = later && h.hasHistory()
		return later || slices.Contains(h.Merged, Copy{g.from, g.Term, g.Writes})
	})
}
