package session

// freeze makes a session that was just read smaller. Nobody may change it afterwards, but it may be
// cloned. So each object can stand for the private copy of itself. A private copy is its own origin too,
// so reflect.DeepEqual sees no difference.
func (s *CachedSession) freeze() {
	s.from.freeze(s)
	if u := s.User; u != nil {
		u.from.freeze(u)
		for i := range u.ChannelPermissions {
			c := &u.ChannelPermissions[i]
			c.from.freeze(c)
		}
	}
}

func (from *origin) freeze(o object) {
	if from.read != nil {
		from.read = o
	}
}
