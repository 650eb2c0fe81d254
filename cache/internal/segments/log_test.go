package segments

import (
	"bytes"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime/debug"
	"slices"
	"testing"
)

const testSegment = 4096

func open(t *testing.T, maxMappings int) *Log {
	l := New(Config{Groups: 3, SegmentBytes: testSegment, MaxMappings: maxMappings})
	t.Cleanup(l.Unmap)
	return l
}

// A result or a callback is how a pointer into a segment could get out.
func TestOnlyCopiesLeaveTheLog(t *testing.T) {
	results := []reflect.Type{reflect.TypeFor[bool](), reflect.TypeFor[int](), reflect.TypeFor[int64](), reflect.TypeFor[[]uint32]()}
	log := reflect.TypeFor[*Log]()
	arguments := []reflect.Type{log, reflect.TypeFor[Key](), reflect.TypeFor[uint32](), reflect.TypeFor[[]byte]()}
	for i := range log.NumMethod() {
		m := log.Method(i)
		for j := range m.Type.NumOut() {
			if !slices.Contains(results, m.Type.Out(j)) {
				t.Errorf("%s returns a %v", m.Name, m.Type.Out(j))
			}
		}
		for j := range m.Type.NumIn() {
			if !slices.Contains(arguments, m.Type.In(j)) {
				t.Errorf("%s takes a %v", m.Name, m.Type.In(j))
			}
		}
	}
	for i := range log.Elem().NumField() {
		if f := log.Elem().Field(i); f.IsExported() {
			t.Errorf("the field %s is exported", f.Name)
		}
	}
}

// FuzzLog makes the same random calls to a log and to a map.
func FuzzLog(f *testing.F) {
	f.Add(uint64(1), uint16(100), uint8(255))
	f.Add(uint64(2), uint16(testSegment/2), uint8(255))
	f.Add(uint64(3), uint16(2*testSegment), uint8(3))
	f.Fuzz(func(t *testing.T, seed uint64, longest uint16, maxMappings uint8) {
		l, want := open(t, int(maxMappings)), make(map[Key][2][]byte)
		source := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8), byte(seed >> 16)})
		rnd := rand.New(source)
		text := func(n int) []byte {
			b := make([]byte, n)
			_, _ = source.Read(b)
			return b
		}
		for step := range 10_000 {
			key := Key{Group: rnd.Uint32N(3), ID: rnd.Uint32N(200)}
			e, has := want[key]
			isGrowing := step/2500%2 == 0
			switch n := rnd.IntN(10); {
			case n < 6 && isGrowing:
				added := [2][]byte{text(1 + rnd.IntN(50)), text(rnd.IntN(int(longest) + 1))}
				if l.Add(key, added[0], added[1]) == has {
					t.Fatalf("step %d: Add returns %v", step, has)
				}
				if !has {
					want[key] = added
				}
			case n < 8:
				l.Delete(key)
				delete(want, key)
			case n < 9:
				head := text(rnd.IntN(60))
				l.Rewrite(key, head)
				copy(e[0], head)
			default:
				l.Tidy()
			}
			if step%100 == 0 {
				compare(t, l, want)
			}
		}
	})
}

func compare(t *testing.T, l *Log, want map[Key][2][]byte) {
	t.Helper()
	count, live := 0, 0
	for group := range uint32(3) {
		for _, id := range l.IDs(group) {
			key := Key{group, id}
			e := want[key]
			head, value := make([]byte, l.HeadLen(key)), make([]byte, len(e[1])+1)
			l.Read(key, head, value)
			if !bytes.Equal(head, e[0]) || !bytes.Equal(value, append(e[1], 0)) {
				t.Fatalf("%v has changed, or Read has copied beyond it", key)
			}
			count++
			live += frameLen(len(e[0]), len(e[1]))
		}
	}
	if count != len(want) || live != l.used-l.dead || l.memory.mappings > l.memory.maxMappings {
		t.Fatalf("%d entries of %d, %d bytes of %d, and %d mappings", count, len(want), l.used-l.dead, live, l.memory.mappings)
	}
}

func TestFreedBytesAreOverwritten(t *testing.T) {
	l, secret := open(t, 100), []byte("a session")
	copies := func() (n int) {
		for _, s := range l.segments {
			n += bytes.Count(s.bytes, secret)
		}
		return n + bytes.Count(l.spare.bytes, secret)
	}
	const count = 1000
	for id := range uint32(count) {
		l.Add(Key{ID: id}, secret, secret)
	}
	for id := range uint32(count) {
		if id%10 != 0 {
			l.Delete(Key{ID: id})
		}
	}
	used := l.used
	l.Tidy()
	if n := copies(); n != 2*count/10 || l.used > used/2 {
		t.Errorf("%d copies for %d entries, and %d of %d bytes are left", n, count/10, l.used, used)
	}
}

func TestGapsAreBounded(t *testing.T) {
	l, rnd := open(t, 1000), rand.New(rand.NewPCG(1, 2))
	for range 30_000 {
		key := Key{ID: rnd.Uint32N(3000)}
		l.Delete(key)
		l.Add(key, []byte("head"), make([]byte, rnd.IntN(300)))
		if l.dead > l.used/gapShare+testSegment {
			t.Fatalf("%d of %d bytes are gaps", l.dead, l.used)
		}
	}
}

// The unused end of a segment is free in a mapping, but not on the heap.
func TestLongEntriesWasteLittleOfTheHeap(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(1 << 50))
	const segment, count = 128 << 10, 400
	for _, size := range []int{9_000, 19_000, 26_300} {
		l, rnd := New(Config{Groups: 1, SegmentBytes: segment, MaxMappings: 1000}), rand.New(rand.NewPCG(1, 2))
		value := make([]byte, size)
		for range 5 * count {
			key := Key{ID: rnd.Uint32N(count)}
			l.Delete(key)
			l.Add(key, []byte("head"), value)
		}
		taken := len(l.spare.bytes)
		for _, s := range l.segments {
			taken += len(s.bytes)
		}
		if ratio := float64(taken) / float64(len(l.IDs(0))*size); ratio > 1.05 {
			t.Errorf("values of %d bytes take %.2f times their size", size, ratio)
		}
	}
}

// A mapping of its own would round an entry up to whole pages, and cost two system calls.
func TestLongEntriesShareAMapping(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	l := New(Config{Groups: 1, SegmentBytes: 128 << 10, MaxMappings: 1000})
	t.Cleanup(l.Unmap)
	for id := range uint32(10) {
		l.Add(Key{ID: id}, []byte("head"), make([]byte, 9_000))
	}
	if l.MappedBytes() > 0 && len(l.segments) != 1 {
		t.Errorf("ten entries have %d segments", len(l.segments))
	}
}

func TestLongHeadIsRefused(t *testing.T) {
	l := open(t, 1)
	if l.Add(Key{}, make([]byte, math.MaxUint16+1), nil) || l.HeadLen(Key{}) != 0 {
		t.Error("the log has taken it")
	}
}

func TestAddressesDoNotWrap(t *testing.T) {
	l := New(Config{Groups: 1, SegmentBytes: 1 << 30}) // so there are 32 numbers
	l.segments = slices.Repeat([]segment{{block: block{bytes: []byte{}}}}, 16)
	if l.Add(Key{}, []byte("head"), nil) {
		t.Error("the log has taken an entry")
	}
}
