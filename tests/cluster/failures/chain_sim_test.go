//go:build long

package failures

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// brokenLinks has every way to break links between four nodes that leaves them connected, and in the chain each place of
// node 1, which calls. A relay bridges one node, so only the ends of a chain lose each other.
var brokenLinks = map[string]string{
	"end of a chain":    "13 14 24",
	"middle of a chain": "14 23 24",
	"star":              "13 14 34",
	"ring":              "13 24",
	"tail":              "13 14",
	"one link":          "14",
}

// A clear that returns nil has reached every node, also one that only other members still have in their tables.
func TestSimClearsOverBrokenLinks(t *testing.T) {
	for name, links := range brokenLinks {
		for _, after := range []time.Duration{0, 20 * time.Second} {
			t.Run(fmt.Sprint(name, " after ", after), func(t *testing.T) {
				harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) { clearOverBrokenLinks(s, links, after) })
			})
		}
	}
}

func clearOverBrokenLinks(s *harness.Simulation, links string, after time.Duration) {
	const keys = 40
	ctx, nodes := context.Background(), s.Cluster(4)
	options := cluster.Options[string]{}
	cleared := harness.AllPatient(harness.OpenEach(s.T, harness.OnlyNodes(nodes), "cleared", options), 10*time.Second)
	tagged := harness.AllPatient(harness.OpenEach(s.T, harness.OnlyNodes(nodes), "tagged", options), 10*time.Second)
	for i := range keys {
		key := fmt.Sprint(i)
		if err := errors.Join(cleared[0].Set(ctx, key, "old"), tagged[0].Set(ctx, key, "old", cluster.Tags("tag"))); err != nil {
			s.T.Fatal(err)
		}
	}
	for link := range strings.FieldsSeq(links) {
		from, to := link[0]-'1', link[1]-'1'
		s.Net.Split(harness.HostsOf(nodes[from:from+1]), harness.HostsOf(nodes[to:to+1]), simnet.BlackHole)
	}
	time.Sleep(after)

	check := func(call string, err error, mayFail bool, caches []*cluster.Cache[string]) {
		var partial *cluster.PartialError
		switch {
		case err == nil && servesAny(caches[3], keys):
			s.Errorf("%s has returned nil, and the last node serves an old value", call)
		case err != nil && !mayFail:
			s.Errorf("%s fails: %v", call, err)
		case err != nil && (!errors.As(err, &partial) || !slices.Contains(partial.Members, nodes[3].Name())):
			s.Errorf("%s does not name the node that it has missed: %v", call, err)
		}
	}
	mayFail := links == brokenLinks["end of a chain"]
	var calls sync.WaitGroup
	calls.Go(func() { check("Clear", cleared[0].Clear(ctx), mayFail, cleared) })
	calls.Go(func() { check("InvalidateTags", tagged[0].InvalidateTags(ctx, "tag"), mayFail, tagged) })
	calls.Wait()

	s.Net.Heal()
	s.Agreed()
	check("Clear after the repair", cleared[0].Clear(ctx), false, cleared)
}

func servesAny(c *cluster.Cache[string], keys int) bool {
	for i := range keys {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Millisecond)
		_, err := c.Get(ctx, fmt.Sprint(i))
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}
