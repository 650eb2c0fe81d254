package wake

import (
	"math/rand/v2"
	"slices"
	"testing"
)

// Sleepers come and go at random. Each Wake reaches exactly those of its topic, and nothing is left.
func TestWakesItsSleepers(t *testing.T) {
	var topics Topics
	r := rand.New(rand.NewPCG(1, 2))
	var sleepers []*Sleeper
	wants := make(map[*Sleeper][]uint64)
	for range 2000 {
		if r.IntN(10) >= len(sleepers) {
			list := []uint64{r.Uint64N(5), r.Uint64N(5)}
			s := topics.Subscribe(list...)
			sleepers, wants[s] = append(sleepers, s), list
		} else {
			i := r.IntN(len(sleepers))
			sleepers[i].Close()
			sleepers = slices.Delete(sleepers, i, i+1)
		}
		topic := r.Uint64N(6)
		topics.Wake(topic)
		for _, s := range sleepers {
			if woken := len(s.Woken) > 0; woken != slices.Contains(wants[s], topic) {
				t.Fatalf("topic %d: a sleeper of %v is woken: %v", topic, wants[s], woken)
			} else if woken {
				<-s.Woken
			}
		}
	}
	for _, s := range sleepers {
		s.Close()
	}
	for topic := range uint64(5) {
		if topics.woken[topic] != nil || topics.filter.Load().of(topic).Load() != 0 {
			t.Errorf("topic %d is left", topic)
		}
	}
}
