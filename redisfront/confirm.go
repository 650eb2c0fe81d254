package redisfront

import (
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// A subscription is confirmed to the client once all members know of it, which takes a round trip. The SUBSCRIBE and
// UNSUBSCRIBE commands of a pipeline share that wait. Each changes the subscription at once, but its confirmations are
// deferred until another kind of command arrives or all buffered input is parsed.

// confirmAtATime is the maximum number of pipelined SUBSCRIBE and UNSUBSCRIBE commands that share one round trip.
const confirmAtATime = 1024

// change is a SUBSCRIBE or UNSUBSCRIBE command that has taken effect, but has not been confirmed to the client yet.
type change struct {
	command string
	names   []string // channels or patterns; empty if a bare UNSUBSCRIBE found none
	counts  []int    // the subscription count in each confirmation; one element if names is empty
	adds    bool
	total   int    // how many channels and patterns the client has after the command
	after   uint64 // the messages up to this position in the subscription are written before the confirmations
}

// confirmLater queues the confirmations of a SUBSCRIBE or UNSUBSCRIBE, for confirmChanges to write.
func (c *conn) confirmLater(ch change) {
	s := c.sub
	if s == nil {
		c.writeConfirmations(&ch)
		return
	}
	ch.total = s.count()
	s.changes = append(s.changes, ch)
	if len(s.changes) >= confirmAtATime {
		c.confirmChanges()
	}
}

// confirmChanges writes the queued SUBSCRIBE and UNSUBSCRIBE confirmations, each after the messages that arrived before
// its command. So a channel's messages stay between its two confirmations. It returns false if the connection must close.
func (c *conn) confirmChanges() bool {
	s := c.sub
	if s == nil || len(s.changes) == 0 {
		return true
	}
	changes := s.changes
	s.changes = nil
	if slices.ContainsFunc(changes, func(ch change) bool { return ch.adds }) {
		if err := s.feed.Confirm(c.calls); err != nil { // the server or its node is shutting down
			c.reply(c.failure(err))
			s.ended, c.quit = true, true
			return false
		}
	}
	for i := range changes {
		c.catchUpTo(changes[i].after)
		if c.quit {
			return false
		}
		c.writeConfirmations(&changes[i])
		s.confirmed = changes[i].total
	}
	return true
}

// replyAfterChanges writes the reply to a refused SUBSCRIBE, after the pending confirmations of earlier commands.
func (c *conn) replyAfterChanges(r resp.Reply) {
	if c.confirmChanges() {
		c.reply(r)
	}
}

func (c *conn) writeConfirmations(ch *change) {
	for i, count := range ch.counts {
		c.out.BeginPush(3)
		c.out.WriteString(ch.command)
		if len(ch.names) > 0 {
			c.out.WriteString(ch.names[i])
		} else {
			c.out.Write(&resp.Reply{})
		}
		c.out.Write(new(resp.Int(int64(count))))
	}
}
