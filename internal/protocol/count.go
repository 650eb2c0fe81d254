package protocol

import "slices"

// copiesThatCount returns the granted copies that a new owner must merge. That is every copy that is
// not superseded. Of equal copies, such as the owner's and a backup's, it returns the first.
func copiesThatCount(granted []grant) []grant {
	list := make([]grant, 0, 1)
	for i := range granted {
		g := &granted[i]
		if !g.Term.held() || superseded(g, granted) {
			continue
		}
		same := slices.IndexFunc(list, func(h grant) bool { return h.Term == g.Term && h.Have == g.Have })
		if same < 0 {
			list = append(list, *g)
		} else {
			list[same].Floor = max(list[same].Floor, g.Floor)
		}
	}
	if len(list) < 2 || slices.ContainsFunc(list, func(g grant) bool { return g.Have != list[0].Have }) {
		return list
	}
	// The terms differ, but the entries do not. An interrupted take leaves such copies.
	for i := range list {
		list[0].Floor = max(list[0].Floor, list[i].Floor)
	}
	return list[:1]
}

// superseded reports whether g's raiser has made a later copy. That one has all that g's copy has.
func superseded(g *grant, granted []grant) bool {
	return slices.ContainsFunc(granted, func(h grant) bool {
		return h.Term.Raiser == g.Term.Raiser && h.Term.Count > g.Term.Count
	})
}
