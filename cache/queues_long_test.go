//go:build long

package cache

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// After any changes, each queue has the same records as a slice that was changed in the
// same way.
func TestQueues(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	made := madeRecords{}
	s := queues{find: made.find}
	var want [queueCount][]*record
	most := 0
	for step := range 6_000 {
		q := queue(rnd.IntN(int(queueCount)))
		n := 0
		for _, list := range want {
			n += len(list)
		}
		most = max(most, n)
		if n == 0 || rnd.IntN(1400) < 1400-n {
			r := made.add(uint64(step + 1))
			s.push(q, r)
			want[q] = append(want[q], r)
			continue
		}
		from := queue(rnd.IntN(int(queueCount)))
		if len(want[from]) == 0 {
			continue
		}
		i := rnd.IntN(len(want[from]))
		r := want[from][i]
		want[from] = slices.Delete(want[from], i, i+1)
		switch rnd.IntN(4) {
		case 0:
			s.remove(r)
			if s.has(r) {
				t.Fatal("a removed record still has its element")
			}
		case 1:
			x := made.add(r.hash)
			if step%2 == 0 {
				r.touch()
			}
			s.replace(r, x)
			want[from] = append(want[from], x)
			if x.touched() != r.touched() || s.has(r) {
				t.Fatalf("touched is %v, want %v; the replaced record still has its element: %v", x.touched(), r.touched(), s.has(r))
			}
		default:
			s.move(q, r)
			want[q] = append(want[q], r)
		}
		for q := range queueCount {
			if got := s.list(q); !slices.Equal(got, want[q]) || len(got) != s.lens[q] {
				t.Fatalf("step %d: queue %d has %d records, want %d, and its length is %d", step, q, len(got), len(want[q]), s.lens[q])
			}
			for _, r := range want[q] {
				if r.queue != q || !s.has(r) {
					t.Fatalf("step %d: a record of queue %d says that it is in %d", step, q, r.queue)
				}
			}
		}
	}
	if n := len(s.chunks); n != (most+int(allQueues)+chunkLen-1)/chunkLen || n < 3 {
		t.Errorf("%d records at most needed %d chunks of %d elements", most, n, chunkLen)
	}
}
