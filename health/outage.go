package health

import "slices"

// mergeIntoOutage returns g without the sightings that only follow from the missing quorum that v lists. The titles
// of those that have hurt users, or that tell how it ended, become evidence of that incident. Trouble that outlasts
// the outage keeps its own condition, and so does a loss of entries.
func (x *facts) mergeIntoOutage(v *Verdict, r *rule, g group, holds bool) group {
	outage, goesOn := x.evidenceFor(noQuorum.rule())
	list := v.Conditions
	if !goesOn {
		list = v.Earlier
	}
	at := slices.IndexFunc(list, func(c Condition) bool { return c.Name == string(noQuorum) })
	if at < 0 || !goesOn && (holds || r.name == entriesLost) {
		return g
	}
	follows := func(s sighting) bool {
		return slices.ContainsFunc(outage, func(o sighting) bool {
			return (r.about != aMember || s.Subject == o.Subject) && x.beganDuring(s, o)
		})
	}
	if effects := g.where(follows); len(effects) > 0 && (r.level == Red || r.pastOnly) {
		c := x.condition(r, effects)
		list[at].Evidence += " " + c.Title + "."
		if r.name == entriesLost { // its advice warns of restarting paused members
			list[at].Next += " " + c.Next
		}
	}
	return slices.DeleteFunc(g, follows)
}

// beganDuring reports whether s began during an outage. For a member that the outage dropped, and for its entries, that
// lasts until the member is back. The margins allow for nodes that notice the same thing at different times.
func (x *facts) beganDuring(s, outage sighting) bool {
	ended := outage.age
	concernsMember := s.node == outage.Subject || s.Subject == outage.Subject || s.Name == entriesReturned
	if drops := x.dropsOf(outage.Subject); concernsMember && len(drops) > 0 && drops.age() > ended-wakingFor {
		if returns := x.findings[nodeReturned].where(func(o sighting) bool { return o.Subject == outage.Subject }); len(returns) > 0 {
			ended = min(ended, returns.age())
		}
	}
	return s.began <= outage.began+wakingFor && s.began >= ended-2*wakingFor
}
