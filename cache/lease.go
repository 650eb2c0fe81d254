package cache

import "bytes"

// renewLease gives a near copy a new lease, if the same entry was lent again, and reports
// whether it did. So the decoded value beside it survives. The copy's old lease may be over,
// as long as the sweeper has not removed the copy.
//
// Expires stays as it was. All answers for one version mean the same end, and each gives an
// upper bound of it.
func (s *shard) renewLease(ref *Ref, e *Entry) bool {
	r := s.find(Near, ref)
	if r == nil || r.version != e.Version || r.generation != e.Generation || r.negative() || e.Tombstone || !bytes.Equal(s.valueOf(r), e.Value) {
		return false
	}
	r.lease().Store(max(r.lease().Load(), packLease(e)))
	if s.ended(r) != live {
		return false
	}
	s.kinds[Near].refresh(r)
	return true
}
