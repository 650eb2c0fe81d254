package model

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSimModel(t *testing.T) {
	harness.EachSeed(t, 50, func(t *testing.T, seed uint64) {
		if p := drawPlan(seed); p.execute(t).failed {
			t.Error(p.shortestFailure(t))
		}
	})
}

func TestSimModelOfLoadingCache(t *testing.T) {
	harness.EachSeed(t, 20, func(t *testing.T, seed uint64) {
		p := drawPlan(seed)
		p.opens = []constructor{turnedOff, newLoadingCache, newLoadingCache}[seed%3]
		if seed%2 == 0 { // few plans would leave TTL to its default
			delete(p.options, "TTL")
			delete(p.options, "Fresh")
		}
		if p.execute(t).failed {
			t.Error(p.shortestFailure(t))
		}
	})
}

const stepsOfAPlan = 200

// frequent are the calls that are drawn more often, so that values live long enough to grow old.
var frequent = []string{"Get", "Get", "Read", "GetOrLoad", "GetMany", "Set", "Set", "Touch", "Touch", "Touch", "during a Get", "during a Get"}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

func drawPlan(seed uint64) plan {
	r := rand.New(rand.NewPCG(seed, 0))
	p := plan{seed: seed, options: drawOptions(r)}
	names := slices.Concat(slices.Sorted(maps.Keys(calls)), frequent)
	for i := range stepsOfAPlan {
		p.steps = append(p.steps, step{
			pause:   pick[time.Duration](r, 0, 0, 0, 0, 100, 400, 900) * time.Millisecond,
			call:    pick(r, names...),
			node:    r.IntN(len(nodeNames)),
			key:     pick(r, keys[0], pick(r, keys...)),
			keys:    pick(r, keys[:1], keys[1:2], keys[1:], keys),
			value:   int64(100*i+r.IntN(90)) * valueStep,
			ttl:     pick(r, 0, 0, 0, time.Second, 8*time.Second),
			tags:    pick(r, nil, nil, tagNames[:1], tagNames[2:], tagNames[1:]),
			variant: r.IntN(1 << 20),
			source:  pick(r, hasValue, hasValue, hasValue, hasValue, hasValue, isSlow, hasNothing, fails),
			audit:   r.IntN(3) == 0,
		})
	}
	return p
}

// shortestFailure leaves out steps and options for as long as the plan still fails, and describes what remains.
func (p plan) shortestFailure(t *testing.T) string {
	failure := p.execute(t)
	try := func(shorter plan) bool {
		r := shorter.execute(t)
		if r.failed {
			p, failure = shorter, r
			p.steps = p.steps[:r.taken]
		}
		return r.failed
	}
	try(p)
	for size := len(p.steps) / 2; size > 0; size /= 2 {
		for from := 0; from < len(p.steps); {
			if !try(p.without(from, min(from+size, len(p.steps)), false)) && !try(p.without(from, min(from+size, len(p.steps)), true)) {
				from += size
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.options)) {
		shorter := p
		shorter.options = maps.Clone(p.options)
		delete(shorter.options, name)
		try(shorter)
	}
	return fmt.Sprintf("with %v, %v:\n%s", p.opens, p.options, strings.Join(failure.trace, "\n"))
}

// without returns the plan without some steps. Their time may go to the step that follows.
func (p plan) without(from, to int, keepTime bool) plan {
	left := slices.Clone(p.steps[to:])
	for _, st := range p.steps[from:to] {
		if keepTime && len(left) > 0 {
			left[0].pause += st.pause
		}
	}
	p.steps = slices.Concat(p.steps[:from], left)
	return p
}
