package redisfront

import (
	"errors"

	"github.com/peercache/peercache/pubsub"
)

const (
	// pumpBytes is about how much the pump writes before it waits for the client. So the backlog of a slow
	// client stays in its subscription, where all subscribers share the bytes of a message.
	pumpBytes = 64 << 10
	// messageCost is what package pubsub counts for a message, beside its channel and payload.
	messageCost = 64
)

// subscriber is the part of a connection that has subscribed once. It lasts as long as the connection.
//
// Two goroutines write to such a connection: its own writes replies, and the pump writes messages.
type subscriber struct {
	*pubsub.Subscription
	done chan struct{} // closed when the pump has ended

	// turn guards what follows, and the connection's out, quit and outbox.Limit. The connection's goroutine
	// has it while it answers commands, so messages wait behind these as replies do.
	turn  turn
	names [2]map[string]struct{} // channels, and patterns
	ended bool                   // no message is written any more
}

func (s *subscriber) count() int {
	if s == nil {
		return 0
	}
	return len(s.names[0]) + len(s.names[1])
}

// startSubscriber gives the connection a subscription without names. The caller then has the turn.
func (c *conn) startSubscriber() error {
	subscription, err := c.bus().Subscribe(c.runner.Context())
	if err != nil {
		return err
	}
	c.sub = &subscriber{Subscription: subscription, done: make(chan struct{}), turn: newTurn(), names: [2]map[string]struct{}{{}, {}}}
	c.subscribed.Store(true)
	c.sub.turn.Lock()
	go c.pump() // ends with the subscription, at the latest in endSubscriber
	return nil
}

// takeTurn comes before the commands of a subscriber. What was published before they arrived precedes their replies.
func (c *conn) takeTurn() {
	c.sub.turn.Lock()
	c.catchUp()
}

// catchUp writes all messages that wait now. After a gap the connection ends.
func (c *conn) catchUp() {
	if c.writeMessages(c.bus().Stats().MaxBuffered); c.sub.ended {
		c.quit = true
	}
}

// writeMessages reports whether it has stopped at the limit of bytes.
func (c *conn) writeMessages(limit int) (more bool) {
	for s := c.sub; !s.ended; {
		m, ok, err := s.Poll()
		switch {
		case !ok:
			return false
		case errors.Is(err, pubsub.ErrGap) && s.count() == 0: // it is about names that the client has given up
			continue
		case err != nil:
			c.missed(err)
			return false
		case m.ByPattern:
			c.out.BeginPush(4)
			c.out.WriteString("pmessage")
			c.out.WriteString(m.Pattern)
		default:
			c.out.BeginPush(3)
			c.out.WriteString("message")
		}
		c.out.WriteString(m.Channel)
		c.out.WriteString(m.Payload)
		if limit -= messageCost + len(m.Channel) + len(m.Payload); limit <= 0 {
			return true
		}
	}
	return false
}

// missed ends the messages. The Redis protocol can tell a client of a gap only by closing its connection.
func (c *conn) missed(why error) {
	c.sub.ended = true
	if c.closing.Load() || c.sub.count() == 0 {
		return
	}
	if errors.Is(why, pubsub.ErrOverflow) {
		c.blame(closedFellBehind, "limit", pubsub.MaxBuffer)
	} else {
		c.blame(closedGap, "err", why)
	}
}

// pump writes messages while the connection waits for input.
func (c *conn) pump() {
	s := c.sub
	defer close(s.done)
	for {
		s.turn.Lock()
		if s.ended || c.quit { // the connection's goroutine closes the socket
			s.turn.Unlock()
			return
		}
		more := c.writeMessages(pumpBytes)
		err, ended := c.out.Flush(), s.ended
		s.turn.Unlock()
		if unsent := c.outbox.Wait(); ended || err != nil || unsent != nil {
			_ = c.socket.Close() // wakes the connection's goroutine
			return
		}
		if !more {
			<-s.Ready()
		}
	}
}

// endSubscriber returns when the pump has ended.
func (c *conn) endSubscriber() {
	s := c.sub
	s.turn.Lock()
	s.ended = true
	s.Close()
	c.forgetNames()
	s.turn.Unlock()
	<-s.done
}
