package protocol

import "github.com/peercache/peercache/cache"

// If all holders of a slot fall silent, the next owner begins with an empty copy. The holders may only be slow, and come
// back with their entries. So while they are awaited, the new copy says nothing about a key that was not written since.
// That recurs if any member is awaited within a minute of the holders' return, because their entries may not be merged yet.

// AwaitsHolders reports whether this copy has begun empty for the silence of members that are still awaited.
func (s *history) AwaitsHolders() bool {
	return s.awaitsHoldersOf(s.origin)
}

func (s *history) awaitsHoldersOf(origin Origin) bool {
	if !origin.Lost || s.shared.AwaitsSince == nil {
		return false
	}
	since := s.shared.AwaitsSince()
	return since != 0 && origin.Since >= since
}

// isUnknown reports whether a silent member may have a value of the key whose entry here is e.
func (s *history) isUnknown(e *cache.Entry) bool { return e.Version == 0 && s.AwaitsHolders() }

// actsOnMiss reports whether the outcome of a write depends on the key having no value here. A write that depends on
// the read of a miss does not count, because its caller has accepted the doubt of that read.
func (c *WriteCall) actsOnMiss() bool {
	switch c.If.Kind {
	case Always:
		return c.Op > OpDelete
	case IfUnchanged:
		return c.If.Read.Entry != 0
	}
	return true
}

// awaitsValue reports whether a write has to wait for silent members. A new value that Keep refuses anyway does not.
func (s *writer) awaitsValue(c *WriteCall, e *cache.Entry) bool {
	if !s.history.isUnknown(e) || !c.actsOnMiss() {
		return false
	}
	if c.If.Kind != IfAbsent || c.Op != OpSet || c.Keep == 0 {
		return true
	}
	refused, _ := s.history.deleted(c)
	return !refused
}

// RemovedUnknown reports whether a Delete has taken effect, and only silent members know whether there was a value.
func (a *Answer) RemovedUnknown() bool {
	return a.Status == Written && len(a.Value) > 0 && a.Value[0] == unknownReport
}
