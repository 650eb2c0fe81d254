//go:build mistakes

package pubsub_test

import (
	"context"
	"testing"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

// Without the rule, a message of an older node is lost, and no gap says so.
func TestSimNeedsStandInForPatterns(t *testing.T) {
	defer mistakes.Make("")
	mistakes.Make("pubsub/no-stand-in-for-patterns")
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		member, older := s.Join("member"), s.JoinWith(s.Host(), "older", posingAsV030)
		publish(t, older, "none", "", 0)
		publish(t, member, "none", "", 0) // with a link, the patterns are told in their order
		sub, patterns := subscribe(t, member), patternsOfUsers("user:%d:*", pubsub.MaxPatterns)
		if err := sub.AddPatterns(context.Background(), patterns...); err != nil {
			t.Fatal(err)
		}
		publish(t, older, patterns[0], "first", 1)
		publish(t, older, patterns[len(patterns)-1], "last", 0)
		expect(t, sub, "first")
	})
}

func TestSimNeedsInquiriesOfClients(t *testing.T) {
	found.By(t, "pubsub/asks-only-after-long-pause", TestBrieflyPausedClientLearnsOfAVisitor, "no gap after a pause")
}
