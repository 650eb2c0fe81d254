//go:build long

package layout

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// world has listeners that start, stop, crash and pause with any patterns, and the caches that they share.
type world struct {
	*rand.Rand
	now       time.Time
	stored    []byte
	listeners [3]*listener
	caches    map[Text]map[Text]int
	truth     map[Text]int // the last write of each key; 0: deleted
	writes    int

	trust  time.Duration // what the listeners take for Trust
	purges bool
}

type listener struct {
	Party
	read, pausedUntil time.Time
	disputes          Disputes
}

var (
	simKeys    = []Text{"k", "s1", "sess:1", "t1"}
	simLayouts = []Layout{places(), places("sess:=x"), places("sess:=y"), places("s=x"), places("t=x"), places("s=y", "sess:=x"), places("=x")}
)

func (w *world) round(l *listener) {
	next := l.Next(l.See(Decode(w.stored), w.now), w.now)
	w.stored = next.Encode()
	l.See(next, w.now)
	l.read, l.disputes = w.now, next.Disputes(l.Layout)
	if attempt := l.Own(next).Purge; attempt != 0 && attempt != l.Purged && w.IntN(2) == 0 {
		moved := Compare(next.InForce, l.Layout)
		for _, place := range moved.Places(l.Layout) {
			whole, part := next.Stale(place)
			maps.DeleteFunc(w.caches[place.Cache], func(inner Text, _ int) bool {
				key := place.Prefix + inner
				return w.purges && (whole || part && l.Layout.Find(0, key) == place && moved.Has(0, []byte(key)))
			})
		}
		l.Purged = attempt
	}
}

// command reports whether the listener has served it. It returns an error for a stale read.
func (w *world) command(l *listener, key Text) (bool, error) {
	if w.now.Sub(l.read) >= w.trust {
		w.round(l)
	}
	if l.disputes.Has(0, []byte(key)) {
		return false, nil
	}
	place := l.Layout.Find(0, key)
	cache, inner := w.caches[place.Cache], key[len(place.Prefix):]
	switch w.IntN(4) {
	case 0:
		w.writes++
		cache[inner], w.truth[key] = w.writes, w.writes
	case 1:
		cache[inner], w.truth[key] = 0, 0
	default:
		if got := cache[inner]; got != 0 && got != w.truth[key] {
			return true, fmt.Errorf("%s has the value %d in %v, and the last write was %d", key, got, place, w.truth[key])
		}
	}
	return true, nil
}

func (w *world) start(i int, l Layout) {
	w.listeners[i] = &listener{Party: Party{ID: fmt.Sprint(w.Uint64()), Node: Text(rune('a' + i)), Layout: l}}
}

func (w *world) run() error {
	goal := simLayouts[0]
	for range 1500 {
		w.now = w.now.Add(time.Duration(w.IntN(200)) * time.Millisecond)
		i := w.IntN(len(w.listeners))
		switch l, dice := w.listeners[i], w.IntN(200); {
		case dice == 0:
			goal = simLayouts[w.IntN(len(simLayouts))]
		case l == nil:
			w.start(i, goal)
		case w.now.Before(l.pausedUntil):
		case dice < 6:
			w.listeners[i] = nil
			if r := Decode(w.stored); r != nil && dice > 1 { // otherwise it has crashed
				w.stored = l.Without(r).Encode()
			}
		case dice < 8:
			l.pausedUntil = w.now.Add(time.Duration(w.IntN(25)) * time.Second)
		case dice < 50:
			w.round(l)
		default:
			if _, err := w.command(l, simKeys[w.IntN(len(simKeys))]); err != nil {
				return err
			}
		}
	}
	return w.settle(goal)
}

// settle gives all listeners the same patterns. Then all keys must be served, and all claims must end.
func (w *world) settle(goal Layout) error {
	for i := range w.listeners {
		w.start(i, goal)
	}
	for range 30 {
		w.now = w.now.Add(Renew)
		for _, l := range w.listeners {
			w.round(l)
		}
	}
	if r := Decode(w.stored); len(r.Announcements) > 0 || !slices.Equal(r.InForce, goal) {
		return fmt.Errorf("the record has not settled: %s", w.stored)
	}
	for _, key := range simKeys {
		if served, err := w.command(w.listeners[0], key); err != nil || !served {
			return fmt.Errorf("at the end %s is served: %v, %v", key, served, err)
		}
	}
	return nil
}

func simulate(trust time.Duration, purges bool) error {
	for seed := range uint64(100) {
		w := world{
			Rand: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1e9, 0), trust: trust, purges: purges,
			caches: map[Text]map[Text]int{"": {}, "x": {}, "y": {}}, truth: map[Text]int{},
		}
		if err := w.run(); err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
	}
	return nil
}

func TestSimNoOrderOfPatternsServesAnOldValue(t *testing.T) {
	if err := simulate(Trust, true); err != nil {
		t.Error(err)
	}
}

func TestSimNeedsEachRule(t *testing.T) {
	for rule, err := range map[string]error{"the purge": simulate(Trust, false), "the limit of trust": simulate(time.Hour, true)} {
		if err == nil || !strings.Contains(err.Error(), "the last write was") {
			t.Errorf("without %s the result is %v, want a stale read", rule, err)
		}
	}
}
