// Package wake lets goroutines sleep until something happens to a topic. A topic is a number, such as
// the hash of a key. It knows nothing of caches.
//
// A sleeper subscribes first, and then looks at the state that it cares about. Whatever changes that
// state calls Wake afterwards. So no change is missed. Two topics may have the same number, so a
// wake-up is only a reason to look again.
package wake

import (
	"container/list"
	"sync"
	"sync/atomic"

	"github.com/peercache/peercache/internal/base/tasks"
)

// filterBits sizes the counting filter that lets Wake skip the lock. With 10,000 subscribed topics, 1 in 14 calls for other
// topics takes the lock.
const filterBits = 17

type filter [1 << filterBits]atomic.Int32

func (f *filter) of(topic uint64) *atomic.Int32 {
	return &f[topic*0x9e3779b97f4a7c15>>(64-filterBits)]
}

// Topics has the sleepers of a node. The zero value works. All methods may be called from any
// goroutine, and under any lock.
type Topics struct {
	// filter counts the subscribed topics in each hash bucket. It is nil before the first subscription.
	filter atomic.Pointer[filter]

	mu    sync.Mutex            // guards woken, and the changes of filter
	woken map[uint64]*list.List // by topic: the channels of its sleepers
}

// Sleeper is the subscriptions of one goroutine. It must be closed.
type Sleeper struct {
	// Woken is signalled when a subscribed topic is woken. Wake-ups that come before the next receive are merged into one.
	Woken  chan struct{}
	topics *Topics
	links  []link
}

// link is one subscription.
type link struct {
	topic uint64
	place *list.Element
}

// Subscribe returns a sleeper for some topics.
func (t *Topics) Subscribe(topics ...uint64) *Sleeper {
	s := &Sleeper{Woken: make(chan struct{}, 1), topics: t}
	s.Add(topics...)
	return s
}

// Add subscribes to more topics.
func (s *Sleeper) Add(topics ...uint64) {
	t := s.topics
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.woken == nil {
		t.woken = make(map[uint64]*list.List)
		t.filter.Store(new(filter))
	}
	for _, topic := range topics {
		if t.woken[topic] == nil {
			t.woken[topic] = list.New()
			t.filter.Load().of(topic).Add(1)
		}
		s.links = append(s.links, link{topic, t.woken[topic].PushFront(s.Woken)})
	}
}

// Close ends all subscriptions.
func (s *Sleeper) Close() {
	t := s.topics
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range s.links {
		all := t.woken[l.topic]
		all.Remove(l.place)
		if all.Len() == 0 {
			delete(t.woken, l.topic)
			t.filter.Load().of(l.topic).Add(-1)
		}
	}
	s.links = nil
}

// Wake signals the sleepers of a topic without blocking. If the topic has none, it seldom takes a lock.
func (t *Topics) Wake(topic uint64) {
	if f := t.filter.Load(); f == nil || f.of(topic).Load() == 0 {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if all := t.woken[topic]; all != nil {
		for place := all.Front(); place != nil; place = place.Next() {
			tasks.Signal(place.Value.(chan struct{}))
		}
	}
}
