package cache

import (
	"bytes"
	"fmt"
	"testing"
)

// keepAllHot takes the limit from a store's heap.
func keepAllHot(t *testing.T, s *Store) { pretendHot(t, s, -s.budget) }

// pretendHot makes a store believe that it has so many more bytes on the heap.
func pretendHot(t *testing.T, s *Store, bytes int64) {
	s.hotBytes.Add(bytes)
	t.Cleanup(func() { s.hotBytes.Add(-bytes) })
}

func isCold(s *Store, kind Kind, ref Ref) bool {
	sh := s.lock(ref.Hash)
	defer sh.unlock()
	r := sh.find(kind, &ref)
	return r != nil && r.isCold()
}

// valueOf returns a value that only this key and version have.
func valueOf(ref Ref, version uint64, size int) []byte {
	text := fmt.Sprint(ref.Key, "@", version, " ")
	return bytes.Repeat([]byte(text), size/len(text)+1)[:size]
}
