//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestSubscriberThatFallsBehindIsClosed(t *testing.T) {
	log := logged(t, Options{ClientTimeout: generous}, fallBehind)
	if !strings.Contains(log, "read more slowly than its messages arrived") || strings.Contains(log, "secret") {
		t.Errorf("the log is %q", log)
	}
}

func fallBehind(f *front) {
	slow, quick, publisher := f.dialInMemory(), f.dial(), f.dial()
	slow.talk("SUBSCRIBE secret => [subscribe secret :1]")
	quick.talk("SUBSCRIBE secret => [subscribe secret :1]")
	payload := strings.Repeat("v", pubsub.MaxPayload)
	const count = pubsub.MaxBuffer/pubsub.MaxPayload + 3
	for i := range count {
		receivers := ":2"
		if i >= pubsub.MaxBuffer/pubsub.MaxPayload { // the slow one is being closed
			receivers = ":…"
		}
		publisher.expect("PUBLISH", publisher.do("PUBLISH", "secret", fmt.Sprint(i%10)+payload[1:]), receivers)
		quick.hears(fmt.Sprintf("[message secret %d…]", i%10))
	}
	if s := f.Stats(); s.Buffered > 4*pubsub.MaxPayload {
		f.t.Errorf("the connections hold %d bytes", s.Buffered)
	}
	await(f.t, "the slow subscriber is closed, although it reads nothing", func() bool { return f.Stats().Connections == 2 })
	slow.hears("closed")
	f.expectErrors("gap", 1)
	f.expectClosed("fell_behind")
}

func TestSubscribersWhenNodesGo(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 3)
		stays, leaves, crashes := clients[0], clients[1], clients[2]
		for _, c := range clients {
			c.talk("SUBSCRIBE x => [subscribe x :1]")
		}
		if err := leaves.front.node.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		leaves.hears("closed")
		leaves.front.expectErrors("gap", 0)
		crashes.front.dialInMemory().talk("PUBLISH x v => :2")
		stays.hears("[message x v]")
		if err := crashes.front.node.Close(); err != nil {
			t.Fatal(err)
		}
		crashes.hears("[message x v]", "closed")
		stays.front.dialInMemory().do("PUBLISH", "x", "later")
		stays.hears("[message x later]")
		stays.front.expectErrors("gap", 0)
	})
}
