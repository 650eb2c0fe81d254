package cache

import (
	"fmt"
	"testing"
	"unsafe"
)

func TestSizesFitCacheLines(t *testing.T) {
	if unsafe.Sizeof(uintptr(0)) != 8 {
		t.Skip("this machine's words do not have 64 bits")
	}
	if n := unsafe.Sizeof(shard{}); n%64 != 0 {
		t.Errorf("a shard has %d bytes, want a multiple of 64", n)
	}
	if n := unsafe.Sizeof(record{}); n != 48 {
		t.Errorf("a record has %d bytes, want 48", n)
	}
	if n := unsafe.Sizeof(home{}); n != 64 {
		t.Errorf("a home has %d bytes, want 64", n)
	}
	if at := uintptr(unsafe.Pointer(new(index))); at%64 != 0 {
		t.Errorf("an index is at %#x, want a multiple of 64", at)
	}
}

// collide returns one of many refs with the same hash.
func collide(i int) Ref {
	return Ref{Hash: 0xabcdef, Cache: uint32(i % 2), Key: fmt.Sprintf("%8d", i/2)}
}

func TestKeysOfOneHash(t *testing.T) {
	const n = maxSameHash
	s, _ := open(t, Config{})
	for i := range n {
		put(t, s, collide(i), Entry{Version: uint64(i + 1), Value: []byte{byte(i)}})
		put(t, s, collide(i), Entry{Kind: Staged, Version: 100})
	}
	dropped := make(map[int]bool)
	all := func() {
		t.Helper()
		check(t, s)
		for i := range n {
			r := collide(i)
			h, ok := get(s, Owned, r)
			if ok == dropped[i] || ok && h.Value[0] != byte(i) {
				t.Fatalf("key %d: %v, %+v", i, ok, h)
			}
		}
		if d := s.Digest(int(uint64(0xabcdef)%Slots), OwnedOnly); int(d.Count) != n-len(dropped) {
			t.Fatalf("%+v after %d drops", d, len(dropped))
		}
	}
	all()
	for i := range n {
		put(t, s, collide(i), Entry{Version: uint64(i + 50), Value: []byte{byte(i)}})
		keepDecoded(s, collide(i), uint64(i+50), i)
	}
	for i := range n {
		r := collide(i)
		if h, _ := get(s, Owned, r); h.Decoded != i {
			t.Fatalf("key %d: %+v", i, h)
		}
	}
	all()
	for _, i := range []int{7, 0, n - 1, 1, 8, 2} { // first, last and some between
		s.Drop(collide(i), OwnedOnly)
		dropped[i] = true
		all()
	}
	s.Promote(int(uint64(0xabcdef) % Slots))
	for i := range n {
		if e, ok := s.Peek(collide(i), Owned); !ok || e.Version != 100 {
			t.Fatalf("key %d: %+v, %v", i, e, ok)
		}
	}
	s.DropSlot(int(uint64(0xabcdef)%Slots), AllKinds)
	if st := s.Stats(); st.Bytes != 0 || !s.index[Owned].Load()[0xabcdef%homes].empty() {
		t.Errorf("%+v", st)
	}
}

func TestKeysOfOneHashAreBounded(t *testing.T) {
	s, _ := open(t, Config{})
	for i := range 10 * maxSameHash {
		put(t, s, collide(i), Entry{Version: uint64(i + 1)})
		if !has(s, collide(i), Owned) {
			t.Fatalf("key %d was not stored", i)
		}
	}
	if st := s.Stats(); st.Owned.Entries != maxSameHash || st.Owned.Evictions != 9*maxSameHash {
		t.Errorf("%+v", st)
	}
	if f := s.Floor(0xabcdef % Slots); f != 9*maxSameHash { // the lowest versions were evicted
		t.Errorf("the floor is %d, want the highest evicted version", f)
	}
}

func TestKeysOfOneHashEvictEachOther(t *testing.T) {
	s, _ := open(t, oneShard(roomy, 5000))
	for i := range 8 {
		put(t, s, collide(i), Entry{Version: uint64(i + 1), Value: make([]byte, 5000-Overhead-8)})
	}
	for i := range 8 { // an entry never evicts itself, whatever grows
		put(t, s, collide(20+i), Entry{Version: 50, Value: make([]byte, 5000-Overhead-8)})
		if !has(s, collide(20+i), Owned) {
			t.Fatalf("key %d was not stored", 20+i)
		}
		keepDecoded(s, collide(20+i), 50, i)
		r := collide(20 + i)
		if h, ok := get(s, Owned, r); !ok || h.Decoded != i {
			t.Fatalf("key %d: %v, %+v", 20+i, ok, h)
		}
		check(t, s)
	}
	if st := s.Stats(); st.Bytes > roomy || st.Owned.Entries < 4 {
		t.Errorf("%+v", st)
	}
}
