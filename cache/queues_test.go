package cache

// list returns the records of a queue, the next to be evicted first.
func (s *queues) list(q queue) (list []*record) {
	if s.chunks == nil {
		return nil
	}
	for n := s.at(uint32(q)).next; n != uint32(q); n = s.at(n).next {
		list = append(list, s.record(n))
	}
	return list
}

// has reports whether a record has an element here.
func (s *queues) has(r *record) bool {
	n := r.elementNumber()
	return n >= uint32(queueCount) && int(n/chunkLen) < len(s.chunks) && s.at(n).hash == r.hash && s.record(n) == r
}

// madeRecords stands in for the index. It has the latest record of each hash.
type madeRecords map[uint64]*record

func (m madeRecords) add(hash uint64) *record {
	m[hash] = newRecord(&Ref{Hash: hash}, &Entry{Version: 1})
	return m[hash]
}

func (m madeRecords) find(hash uint64, _ uint32) *record { return m[hash] }
