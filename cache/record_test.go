package cache

import (
	"reflect"
	"runtime"
	"runtime/metrics"
	"strings"
	"testing"
	"time"
)

func TestNilAndEmptyValuesStayApart(t *testing.T) {
	s, _ := open(t, Config{})
	put(t, s, ref, Entry{Version: 1, Value: []byte{}})
	if h, _ := get(s, Owned, ref); h.Value == nil || len(h.Value) != 0 {
		t.Errorf("%#v", h.Value)
	}
	put(t, s, ref, Entry{Version: 2})
	if h, ok := get(s, Owned, ref); !ok || h.Value != nil {
		t.Errorf("%#v", h.Value)
	}
	put(t, s, Ref{}, Entry{Version: 2}) // an empty key is allowed
	if !has(s, Ref{}, Owned) {
		t.Error("the entry with an empty key is not there")
	}
}

func TestKeysOfAnyLength(t *testing.T) {
	s, _ := open(t, Config{})
	long := strings.Repeat("0123456789abcdef", MaxKey/16)
	for n := range 300 {
		r := Ref{Hash: mix(uint64(n)), Key: long[:n]}
		put(t, s, r, Entry{Version: 1, Value: []byte(r.Key)})
	}
	put(t, s, Ref{Hash: 1, Key: long}, Entry{Version: 1, Value: []byte(long)})
	n := 0
	for slot := range Slots {
		for _, it := range s.AppendSlot(nil, slot, AllKinds) {
			n++
			h, ok := get(s, Owned, Ref{it.Ref.Hash, 0, string(it.Entry.Value)})
			if !ok || it.Ref.Key != string(it.Entry.Value) || !strings.HasPrefix(long, it.Ref.Key) || string(h.Value) != it.Ref.Key {
				t.Errorf("%q, %v, %q", it.Ref.Key, ok, h.Value)
			}
			if _, ok := get(s, Owned, Ref{it.Ref.Hash, 0, it.Ref.Key + "0"}); ok {
				t.Errorf("a hit for a longer key than %q", it.Ref.Key)
			}
		}
	}
	if n != 301 {
		t.Errorf("%d keys, want 301", n)
	}
}

// Each part of the body moves those behind it.
func TestRecordKeepsItsParts(t *testing.T) {
	text := strings.Repeat("0123456789abcdefg", 300)
	for _, kind := range []Kind{Owned, Near} {
		for _, tags := range [][]uint64{nil, {7}, {1, 2, 3}} {
			for _, size := range []int{0, 1, 8, maxInline, maxInline + 1} {
				for keyLen := range 18 {
					ref := Ref{Hash: 1, Cache: MaxCaches - 1, Key: text[3:][:keyLen]}
					e := Entry{Kind: kind, Version: 2, Generation: 3, Expires: 4, Value: []byte(text[:size]), Tags: tags}
					if kind == Near {
						e.LeaseEnd = 5
					}
					if r := newRecord(&ref, &e); r.ref() != ref || !reflect.DeepEqual(new(shard).entryOf(r), e) || cap(r.bytes()) != size {
						t.Fatalf("a %s record with %d tags, a key of %d bytes and a value of %d has changed them", kind, len(tags), keyLen, size)
					}
				}
			}
		}
	}
}

// The collector's work grows with the objects that it marks, and with the bytes that it reads.
func TestEntriesAreCheapToCollect(t *testing.T) {
	heap := func() (objects, scanned float64) {
		runtime.GC()
		samples := []metrics.Sample{{Name: "/gc/heap/objects:objects"}, {Name: "/gc/scan/heap:bytes"}}
		metrics.Read(samples)
		return float64(samples[0].Value.Uint64()), float64(samples[1].Value.Uint64())
	}
	const count = 50_000
	s, _ := open(t, Config{})
	put(t, s, Ref{}, Entry{Version: 1}) // allocates the index
	objects, scanned := heap()
	for i := range count {
		put(t, s, numbered(1, i), Entry{Version: 1, Value: make([]byte, 400), Expires: time.Hour, Tags: []uint64{1}})
	}
	o, b := heap()
	if objects, scanned = (o-objects)/count, (b-scanned)/count; objects > 1.1 || scanned > 8 {
		t.Errorf("an entry adds %.2f objects and %.0f bytes to scan, want 1 and next to none", objects, scanned)
	}
}
