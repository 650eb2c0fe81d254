package session

import "reflect"

// weight returns about how many bytes of heap a frozen session takes.
func (s *CachedSession) weight() int64 {
	bytes := blocks(sizeOf[CachedSession](), len(s.from.doc), len(s.Token), len(s.AuthenticationStrategy), len(s.APIType))
	bytes += blocks(len(s.ID.text), len(s.ActiveOrderID.text), len(s.ActiveChannelID.text))
	u := s.User
	if u == nil {
		return bytes
	}
	bytes += blocks(sizeOf[CachedSessionUser](), len(u.from.doc), len(u.ID.text), len(u.Identifier))
	bytes += blocks(cap(u.ChannelPermissions) * sizeOf[ChannelPermissions]())
	for i := range u.ChannelPermissions {
		c := &u.ChannelPermissions[i]
		bytes += blocks(len(c.from.doc), len(c.ID.text), len(c.Token), len(c.Code), cap(c.Permissions)*sizeOf[string]())
		for _, permission := range c.Permissions {
			bytes += blocks(len(permission))
		}
	}
	return bytes
}

func sizeOf[T any]() int { return int(reflect.TypeFor[T]().Size()) }

// blocks returns what Go's allocator takes for blocks of these sizes. It rounds them up, by a sixteenth on average.
func blocks(sizes ...int) (bytes int64) {
	for _, size := range sizes {
		bytes += int64(size+size/16+7) &^ 7
	}
	return bytes
}
