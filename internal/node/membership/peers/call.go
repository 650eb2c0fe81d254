package peers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/wire"
)

// ErrNoConnection is returned for requests to a peer without a connection.
var ErrNoConnection = fmt.Errorf("cluster: no connection yet: %w", wire.ErrNotSent)

// Call sends a request and waits for its answer.
func (p *Peer) Call(ctx context.Context, kind wire.Kind, body []byte, timeout time.Duration) ([]byte, error) {
	r, err := p.Start(ctx, kind, body, nil, timeout, 0)
	if err != nil {
		return nil, err
	}
	r.Flush()
	return r.Finish()
}

// CallWithValue is like Call, but may send a large request on the bulk connection, so the request is not ordered with
// other frames. more may extend the timeout, see wire.Pending.KeepOpen.
func (p *Peer) CallWithValue(ctx context.Context, kind wire.Kind, body []byte, timeout time.Duration, more func() time.Duration) ([]byte, error) {
	c := p.connForValue(p.Conn(), len(body))
	if c == nil {
		c = cmp.Or(p.bulk.lane.awaitDial(ctx), p.Conn())
	}
	r, err := p.startOn(ctx, c, kind, body, nil, timeout, 0)
	if err != nil {
		return nil, err
	}
	r.KeepOpen(more)
	r.Flush()
	return r.Finish()
}

// count counts a request that has ended.
func (p *Peer) count(kind wire.Kind, took time.Duration, err error) {
	p.peers.counts.took[kind].Add(took)
	if kind == codec.KindGet || kind == codec.KindGetMany {
		p.Reads.Add(took)
	}
	if err != nil && unanswered(err) {
		p.Failures.Add(1)
	}
}

// Poll is like Call, for a long poll: a request whose response the peer delays on purpose. It is not timed,
// traced or counted as a failure.
func (p *Peer) Poll(ctx context.Context, kind wire.Kind, body []byte, timeout time.Duration) ([]byte, error) {
	c := p.conn.Load()
	if c == nil {
		return nil, ErrNoConnection
	}
	p.peers.counts.requests[kind].Add(1)
	b, _, err := c.Call(ctx, kind, body, timeout)
	return b, err
}

// unanswered reports whether a call failed because of the peer or the network. An error response or a
// canceled context does not count.
func unanswered(err error) bool {
	return !errors.As(err, new(*wire.RemoteError)) && !errors.Is(err, context.Canceled)
}
