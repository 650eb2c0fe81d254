package members

// losses are members that were lost before their entries had new copies.
type losses struct {
	names []string
	zone  string // that all of them were in, with their backups in other zones; otherwise empty
	told  bool
	// backups is the lowest count since the first loss. A table may ask for more, as after the loss of the
	// last older member, but those are not made yet.
	backups int
}

// add notes the loss of a member of v. It returns all names when they first take entries with them.
func (l *losses) add(name string, v *View, backups int) (tooMany []string) {
	if zone := v.zoneThatMayFail(name); len(l.names) == 0 {
		l.zone, l.backups = zone, v.Backups
	} else if zone != l.zone {
		l.zone = ""
	}
	l.names = append(l.names, name)
	l.backups = min(l.backups, backups)
	if l.told || len(l.names) <= l.backups || l.zone != "" {
		return nil
	}
	l.told = true
	return l.names
}

// zoneThatMayFail returns the zone of a member if its slots have backups in another one, or "".
func (v *View) zoneThatMayFail(name string) string {
	for _, other := range v.zones {
		if v.Backups > 0 && other != v.zones[name] {
			return v.zones[name]
		}
	}
	return ""
}
