package sim

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/cluster"
)

// oldValues are set in groups, removed some seconds later, and never written again. So a fault comes between a value
// and its removal, and no later write hides a value that comes back. One caller owns the lists.
type oldValues struct {
	apps[*cluster.Cache[[]byte]]
	stored, removed []group
}

// A group is the keys that have one tag.
type group struct {
	tag   string
	keys  []string
	begun time.Duration
}

const (
	groupSize    = 6
	storedGroups = 12
	staysRemoved = "a removed value stays away"
)

func (x *oldValues) open(p *process) {
	x.put(p, openBytes(p, "old", cluster.Options[[]byte]{}))
}

func (x *oldValues) turnOver(s *story) {
	if len(x.stored) < storedGroups {
		x.store(s)
		return
	}
	x.remove(s)
	time.Sleep(200 * time.Millisecond)
}

func (x *oldValues) store(s *story) {
	g := group{tag: s.log.Next(), begun: s.begun}
	writes := make([]cluster.Write[[]byte], groupSize)
	for i := range writes {
		writes[i].Key = fmt.Sprint(g.tag, "/", i)
		writes[i].Options = []cluster.SetOption{cluster.Tags(g.tag)}
	}
	p := s.pick()
	_ = x.on(p).SetMany(context.Background(), writes) // each write has its error
	for _, write := range writes {
		if write.Err == nil && s.stateOf(p) != killed { // any other may still take effect
			g.keys = append(g.keys, write.Key)
		}
	}
	if len(g.keys) > 0 {
		x.stored = append(x.stored, g)
	}
}

func (x *oldValues) remove(s *story) {
	ctx, p, gone := context.Background(), s.pick(), x.stored[:1]
	var err error
	switch {
	case s.oneIn(60):
		gone = x.stored
		err = x.on(p).Clear(ctx)
	case s.oneIn(3):
		err = x.on(p).Delete(ctx, gone[0].keys...)
	default:
		err = x.on(p).InvalidateTags(ctx, gone[0].tag)
	}
	if s.failed("a removal", err) || s.stateOf(p) == killed {
		return
	}
	x.removed = append(x.removed, gone...)
	x.stored = x.stored[len(gone):]
	s.readBack(s.witnesses(), func(s *story, p *process) { x.claimRemoved(s, p, gone[0], current) })
}

func (x *oldValues) claimRemoved(s *story, p *process, g group, needs promise) {
	values, err := x.on(p).GetMany(context.Background(), g.keys)
	if len(values) > 0 || err == nil {
		s.since(g.begun, p).claim(staysRemoved, needs, len(values) == 0, "%d values have the tag %s", len(values), g.tag)
	}
}

func (x *oldValues) check(s *story) {
	for _, g := range x.removed {
		x.claimRemoved(s, s.pick(), g, merged)
	}
}
