package redisfront

import (
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// A subscription is confirmed once all members know of it, which takes a round trip. The commands of a pipeline
// share that wait. Each changes the subscription at once, and only its confirmations are put off, until another
// sort of command comes or the input is used up.

// confirmAtATime is how many commands share a wait at most.
const confirmAtATime = 1024

// change is a command that has changed a subscription, and has no reply yet.
type change struct {
	command string
	names   []string // none: an UNSUBSCRIBE has found no name
	counts  []int    // for the confirmation of each name, or for the only one
	adds    bool
	total   int    // the names of all kinds after the command
	after   uint64 // the position in the subscription up to which messages precede the confirmations
}

// confirmLater queues the confirmations of a command.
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

// confirmChanges answers the queued commands, each after the messages that have come before it. So a message
// stays between the confirmations for its name. It returns false if the connection ends.
func (c *conn) confirmChanges() bool {
	s := c.sub
	if s == nil || len(s.changes) == 0 {
		return true
	}
	changes := s.changes
	s.changes = nil
	if slices.ContainsFunc(changes, func(ch change) bool { return ch.adds }) {
		if err := s.feed.Confirm(c.calls); err != nil { // the server or its node ends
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

// replyAfterChanges answers a command that has changed nothing.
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
		number := resp.Int(int64(count))
		c.out.Write(&number)
	}
}
