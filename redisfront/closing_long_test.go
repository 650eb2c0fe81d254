//go:build long

package redisfront

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// dialNamed returns a client that calls itself "worker".
func (f *front) dialNamed() *client {
	c := f.dialInMemory()
	c.talk("CLIENT SETNAME worker => +OK")
	return c
}

// dialEncrypted returns a connection at which the server expects a TLS handshake.
func (f *front) dialEncrypted() *client {
	near, far := net.Pipe()
	_ = f.admit(far, true)
	return f.wrap(near)
}

// sendAndDrain sends input of which the server may read only a part, and drops the replies.
func (c *client) sendAndDrain(input string) {
	go func() { _, _ = io.Copy(io.Discard, c) }() // ends with the connection
	_, _ = io.WriteString(c, input)
}

func TestEachClosedConnectionHasOneReason(t *testing.T) {
	secure, _ := certificate(t)
	large := strings.Repeat("v", 40<<10)
	for reason, c := range map[closeReason]struct {
		o   Options
		use func(f *front)
	}{
		closedUnreadMessages: {use: func(f *front) {
			f.dialNamed().talk("SUBSCRIBE secret => [subscribe secret :1]")
			f.dialInMemory().talk("PUBLISH secret v => :1")
		}},
		closedUnreadReplies: {use: func(f *front) { f.dialNamed().send("GET secret\r\n*1\r\n") }}, // it owes a command too
		closedSlowCommand:   {use: func(f *front) { f.dialNamed().send("GET secret") }},
		closedSlowBlock:     {use: func(f *front) { f.dialNamed().talk("MULTI => +OK \n SET secret " + large + " => +QUEUED") }},
		closedBadInput:      {use: func(f *front) { f.dialNamed().send("*1\r\n$secret\r\n") }}, // and it does not read the error
		closedHTTP:          {use: func(f *front) { f.dialNamed().send("POST /secret HTTP/1.1\r\n") }},
		closedSlowAuth:      {Options{Password: "secret"}, func(f *front) { f.dialInMemory() }},
		closedSlowHandshake: {Options{TLS: secure}, func(f *front) { f.dialEncrypted() }},
		closedBadHandshake:  {Options{TLS: secure}, func(f *front) { f.dialEncrypted().sendAndDrain("AUTH secret\r\n") }},
		closedTooMany: {Options{MaxConnections: 1}, func(f *front) {
			f.dialInMemory()
			f.dialInMemory()
		}},
		closedMemory: {Options{MaxCommand: 64 << 10}, func(f *front) {
			c := f.dialNamed()
			f.buffers.Limit = 1
			c.sendAndDrain("ECHO " + large)
		}},
	} {
		texts := closeTexts[reason]
		t.Run(texts.name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				var log harness.NodeLog
				c.o.Logger, c.o.ClientTimeout = log.Logger(), time.Second
				f := startVirtual(t, c.o)
				c.use(f)
				time.Sleep(5 * c.o.ClientTimeout)
				f.expectClosed(texts.name)
				f.expectErrors(causeNames[texts.cause], 1)
				if log.Count("was closed") != 1 || log.Count(texts.why, "client=", "pipe") != 1 || strings.Contains(log.String(), "secret") {
					t.Errorf("want one line with the client and %q, and no secret:\n%s", texts.why, &log)
				}
				if shown := len(f.symptoms().Closed) == 1; shown != (texts.title != "") {
					t.Errorf("the dashboard gets %+v", f.symptoms())
				}
			})
		})
	}
}

func TestClientThatStallsShowsWhileItLasts(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		f := startVirtual(t, Options{})
		subscriber, idle, bulk := f.dialNamed(), f.dialInMemory(), f.dialInMemory()
		subscriber.talk("SUBSCRIBE x => [subscribe x :1]")
		idle.talk("SUBSCRIBE y => [subscribe y :1]")
		f.dialInMemory().talk("PUBLISH x v => :1")
		for range 10 { // a pipeline that grows is no stall, but a subscriber's health checks hide none
			bulk.send("PING\r\n")
			subscriber.send("PING\r\n")
			time.Sleep(stallAfter / 2)
		}
		stalled := f.symptoms().Stalled
		if len(stalled) != 1 || !stalled[0].Subscribers || stalled[0].Client != "pipe (worker)" || f.Stats().Stalled != 1 {
			t.Fatalf("these clients stall: %+v", stalled)
		}
		time.Sleep(2 * stallAfter)
		if got := f.Stats().Stalled; got != 2 {
			t.Errorf("%d clients stall after the pipeline has ended", got)
		}
		subscriber.sendAndDrain("PING\r\n")
		bulk.sendAndDrain("PING\r\n")
		time.Sleep(monitorEvery)
		synctest.Wait()
		if got := f.Stats().Stalled; got != 0 {
			t.Errorf("%d clients stall, although all read", got)
		}
		f.expectClosed()
	})
}

func TestClosingsAreForgotten(t *testing.T) {
	var all closings
	start := time.Now()
	for _, after := range []time.Duration{-10 * time.Minute, 10 * time.Minute, 20 * time.Minute} {
		all.note(closedGap, "client", start.Add(after))
	}
	if got := all.recent(start.Add(21 * time.Minute)); len(got) != 1 || got[0].Earlier != 1 || got[0].Age != time.Minute {
		t.Errorf("a minute after the last: %+v", got)
	}
	if got := all.recent(start.Add(35 * time.Minute)); len(got) != 0 || all.totals()["gap"] != 3 {
		t.Errorf("15 minutes after the last: %+v of %v", got, all.totals())
	}
}
