package ring

import (
	"fmt"
	"sync"

	"github.com/peercache/peercache/internal/base/recent"
)

// Recent keeps the rings used last. Calls wait while a ring is made, so the node makes the
// next one ahead. The zero Recent is ready to use.
type Recent struct {
	mu    sync.Mutex // guards rings; held while a ring is made, for which others wait
	rings recent.Map[string, *Ring]
}

const maxRecent = 12

// InZones returns the ring of these members, whose order and repetition do not matter. For the same members it is the same
// pointer, as long as it is kept. zones are by name, and change no owner. The holders of a slot are in as many zones as they can be.
func (r *Recent) InZones(names []string, zones map[string]string, backups int) *Ring {
	names = sorted(names)
	z := zoningOf(names, zones)
	key := fmt.Sprintf("%d %q %v", min(backups+1, len(names)), names, z)
	return r.get(key, func() *Ring { return newRing(names, z, backups) })
}

// WithExtras is InZones with extra backups for the slots of new members. Without ages there are none.
func (r *Recent) WithExtras(names []string, zones map[string]string, backups int, ages map[string]Age) *Ring {
	plain := r.InZones(names, zones, backups)
	if ages == nil {
		return plain
	}
	list := make([]Age, len(plain.names))
	for i, name := range plain.names {
		list[i] = ages[name]
	}
	key := fmt.Sprintf("%d %q %v %v", plain.width, plain.names, zoningOf(plain.names, zones), list)
	return r.get(key, func() *Ring { return plain.withExtras(list) })
}

func (r *Recent) get(key string, build func() *Ring) *Ring {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.rings == nil {
		r.rings = recent.New[string, *Ring](maxRecent)
	}
	ring, ok := r.rings.Get(key)
	if !ok {
		ring = build()
		r.rings.Add(key, ring)
	}
	return ring
}
