package cache

import (
	"testing"
	"time"
)

// A near copy that gets a new lease keeps its decoded value, even if the old lease was over. An
// entry that differs in any way does not inherit it.
func TestRenewLease(t *testing.T) {
	now := time.Duration(1000)
	s, _ := open(t, Config{Budget: 1 << 20, MaxValue: 1000, Clock: func() time.Duration { return now }})
	s.Close()
	ref := Ref{Hash: 7, Key: "k"}
	lent := Entry{Kind: Near, Version: 5, Value: []byte("value"), LeaseEnd: now + 10, Expires: now + 100}
	put := func(e Entry, want Result) {
		t.Helper()
		e.Value = append([]byte(nil), e.Value...)
		if got, err := s.Put(ref, e); got != want || err != nil {
			t.Fatalf("Put is %d, %v; want %d", got, err, want)
		}
	}
	decoded := func(want any) {
		t.Helper()
		hit, ok := get(s, Near, ref)
		if !ok || hit.Decoded != want {
			t.Fatalf("hit %v with decoded value %v, want %v", ok, hit.Decoded, want)
		}
	}
	put(lent, Stored)
	keepDecoded(s, ref, 5, "decoded")
	bytes := s.Stats().Near.Bytes
	now += 20
	if _, ok := get(s, Near, ref); ok {
		t.Fatal("a hit after the end of the lease")
	}
	again := lent
	again.LeaseEnd, again.Expires = now+10, now+200
	put(again, Stored)
	decoded("decoded")
	if got := s.Stats().Near.Bytes; got != bytes {
		t.Errorf("%d bytes after the renewal, want %d as before", got, bytes)
	}
	sooner := again
	sooner.LeaseEnd = now + 5 // an answer that arrives late
	put(sooner, Stored)
	now += 9
	decoded("decoded")
	// The first time to live stays.
	again.LeaseEnd = now + 1000
	put(again, Stored)
	now = lent.Expires
	if _, ok := get(s, Near, ref); ok {
		t.Fatal("a hit after the end of the time to live")
	}
	again.LeaseEnd, again.Expires = now+10, now+100
	put(again, Stored)
	decoded(nil)
	keepDecoded(s, ref, 5, "decoded")
	other := again
	other.Version, other.Value = 6, []byte("other")
	put(other, Stored)
	decoded(nil)
	keepDecoded(s, ref, 6, "decoded")
	clearEverywhere(s, 0, 1)
	put(other, Older) // cleared
	other.Generation = 1
	put(other, Stored)
	decoded(nil)
}
