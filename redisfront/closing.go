package redisfront

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// closeReason says why the server has closed or refused a connection.
type closeReason uint8

const (
	closedUnreadMessages closeReason = iota
	closedFellBehind
	closedGap
	closedUnreadReplies
	closedSlowCommand
	closedSlowBlock
	closedMemory
	closedTooMany
	closedTooManyGuests
	closedSlowAuth
	closedSlowHandshake
	closedBadHandshake
	closedBadInput
	closedHTTP
	closeReasons
)

const (
	checkClient     = symptoms.StalledRemedy
	checkSubscriber = "It has missed messages. " + checkClient
)

// closeTexts has the metric label and the messages for each reason to close a connection. The dashboard shows only
// the reasons with a title, because a port scanner or a health check can cause the others.
var closeTexts = [closeReasons]struct {
	name   string // the key in Stats.Closed
	cause  cause
	why    string // the explanation in the log and on the dashboard
	title  string
	remedy string
}{
	closedUnreadMessages: {
		"unread_messages", causeTimeout, "the subscriber did not read its messages",
		"A subscriber did not read, and was disconnected", checkSubscriber,
	},
	closedFellBehind: {
		"fell_behind", causeGap, "the subscriber read more slowly than its messages arrived",
		"A subscriber fell behind, and was disconnected", checkSubscriber,
	},
	closedGap: {
		"gap", causeGap, "the subscriber may have missed a message while a node was out of reach",
		"A subscriber was disconnected after a gap", "The client is not at fault. It must subscribe again.",
	},
	closedUnreadReplies: {
		"unread_replies", causeTimeout, "the client did not read its replies",
		"A Redis client did not read, and was disconnected", checkClient,
	},
	closedSlowCommand: {
		"slow_command", causeTimeout, "the client did not send the rest of a command",
		"A Redis client stopped within a command, and was disconnected", checkClient,
	},
	closedSlowBlock: {
		"slow_block", causeTimeout, "the client did not end a large MULTI block",
		"A Redis client stopped within MULTI, and was disconnected", checkClient,
	},
	closedMemory: {
		"memory", causeMemory, "the buffers had no room for the client's command",
		"A Redis client was disconnected for lack of buffers", "Look for clients that send large commands or do not read.",
	},
	closedTooMany: {
		"too_many", causeConnections, "the node had too many connections",
		"A Redis connection was refused", "Look for a client that does not close its connections.",
	},
	closedTooManyGuests: {
		"too_many_before_auth", causeConnections, "too many connections waited for AUTH",
		"A Redis connection was closed before AUTH", "Look for a client that connects and sends no password.",
	},
	closedSlowAuth:      {name: "slow_auth", cause: causeTimeout, why: "the client did not authenticate in time"},
	closedSlowHandshake: {name: "slow_handshake", cause: causeTimeout, why: "the client did not finish its TLS handshake in time"},
	closedBadHandshake:  {name: "bad_handshake", cause: causeProtocol, why: "the TLS handshake has failed"},
	closedBadInput:      {name: "bad_input", cause: causeProtocol, why: "the client has sent something that is not the Redis protocol"},
	closedHTTP:          {name: "http", cause: causeProtocol, why: "the client has sent HTTP"},
}

// blame counts and logs why the server closes a connection. Only the first call for a connection has an effect,
// because later failures follow from the first. Any goroutine may call it.
func (c *conn) blame(reason closeReason, details ...any) {
	if c.blamed.Swap(true) {
		return
	}
	texts := &closeTexts[reason]
	client := c.label()
	c.closings.note(reason, client, time.Now())
	c.count(texts.cause)
	c.log.Warn("redisfront: a connection was closed, because "+texts.why, append([]any{"client", client}, details...)...)
}

// blameEnd counts and logs the error that has ended the connection's reads. It leaves timeouts to blameTimeout.
func (c *conn) blameEnd(why error) {
	switch {
	case why == nil, errors.Is(why, io.EOF), errors.Is(why, os.ErrDeadlineExceeded):
	case errors.Is(why, resp.ErrNoMemory):
		c.blame(closedMemory, "limit", c.o.MaxBuffers)
	case c.closing.Load(), c.blamed.Load(): // the server itself has closed the socket
	// The socket was closed to make room for a newer connection that has not authenticated either.
	case errors.Is(why, net.ErrClosed) && c.in.Guest && c.sendQueue.Err() == nil:
		c.blame(closedTooManyGuests)
	default:
		c.log.Debug("redisfront: a connection has broken", "client", c.label(), "err", why)
	}
}

// blameTimeout counts and logs a timeout that has ended the connection. why is the read error, and unsent is the write
// error. A write timeout takes precedence, because a client that stops reading often stops in mid-command too.
func (c *conn) blameTimeout(why, unsent error) {
	unread := errors.Is(unsent, os.ErrDeadlineExceeded)
	switch {
	case unread && c.subscribed.Load():
		c.blame(closedUnreadMessages, "limit", c.o.ClientTimeout)
	case unread:
		c.blame(closedUnreadReplies, "limit", c.o.ClientTimeout)
	case errors.Is(why, os.ErrDeadlineExceeded) && !c.closing.Load(): // a shutdown also interrupts reads with a deadline
		c.blame(c.owed, "limit", c.o.ClientTimeout)
	}
}

// label names a client in the log and on the dashboard. Any goroutine may call it.
func (c *conn) label() string {
	const maxShown = 64
	label := fmt.Sprint(c.socket.RemoteAddr())
	switch c.socket.LocalAddr().Network() { // Unix socket and in-process clients have no remote address
	case "unix":
		label = fmt.Sprintf("id %d at the Unix socket", c.id)
	case "memory":
		label = fmt.Sprintf("id %d in this process", c.id)
	}
	if name := c.clientName(); name != "" {
		label += " (" + name[:min(len(name), maxShown)] + ")"
	}
	return label
}

// closings counts the connections that a server has closed, by reason.
type closings struct {
	mu      sync.Mutex // guards reasons
	reasons [closeReasons]closeCount
}

type closeCount struct {
	total   uint64
	client  string // the client that was most recently closed for this reason
	at      time.Time
	earlier int // how many were closed before that client, since the last quiet period of symptoms.Kept
}

func (all *closings) note(reason closeReason, client string, now time.Time) {
	all.mu.Lock()
	defer all.mu.Unlock()
	c := &all.reasons[reason]
	c.total++
	c.earlier++
	if now.Sub(c.at) >= symptoms.Kept {
		c.earlier = 0
	}
	c.client, c.at = client, now
}

func (all *closings) totals() map[string]uint64 {
	all.mu.Lock()
	defer all.mu.Unlock()
	totals := make(map[string]uint64, closeReasons)
	for reason := range all.reasons {
		totals[closeTexts[reason].name] = all.reasons[reason].total
	}
	return totals
}

// recent returns the recently closed connections for the dashboard, one entry per reason.
func (all *closings) recent(now time.Time) (list []symptoms.Closing) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for reason := range all.reasons {
		c, texts := &all.reasons[reason], &closeTexts[reason]
		if texts.title == "" || now.Sub(c.at) >= symptoms.Kept {
			continue
		}
		list = append(list, symptoms.Closing{
			Reason: texts.name, Title: texts.title, Why: texts.why, Remedy: texts.remedy,
			Client: c.client, Age: now.Sub(c.at), Earlier: c.earlier,
		})
	}
	return list
}
