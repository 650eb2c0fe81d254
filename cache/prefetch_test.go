package cache

import "testing"

func TestPrefetchFindsRecordsAndIsNoUse(t *testing.T) {
	s, _ := open(t, Config{})
	s.Prefetch(Owned, []uint64{1, 2}, true) // there is no index yet
	const count = 400                       // so that their homes overflow
	var hashes []uint64
	for i := range count {
		ref := inSlot(5, i)
		put(t, s, ref, Entry{Version: 1, Value: [][]byte{nil, {}, make([]byte, 100), make([]byte, maxInline+1)}[i%4]})
		hashes = append(hashes, ref.Hash)
	}
	s.Prefetch(Owned, append(hashes, 1, 2, 3), true)
	x := s.index[Owned].Load()
	for i, hash := range hashes {
		if r, _ := x.find(s.probe(hash), hash, 0, inSlot(5, i).Key); r.touched() {
			t.Fatalf("key %d counts as read", i)
		}
		// Another record may have the same tag, and come first.
		got := s.likelyRecords(x, hashes[i:i+1], nil)
		if len(got) != 1 || s.probe(got[0].hash).tag != s.probe(hash).tag {
			t.Fatalf("key %d: %d records were found, want one with its tag", i, len(got))
		}
	}
}
