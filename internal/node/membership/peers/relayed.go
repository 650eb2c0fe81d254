package peers

import (
	"context"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/backoff"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/wire"
)

const (
	// relayFor bounds the attempt to connect through another peer. It takes more round trips.
	relayFor = time.Second
	// directEvery is the longest pause before the direct way is tried again.
	directEvery = 5 * time.Second
	// finishFor is how long a relayed connection stays open after it was replaced, for the calls that
	// it carries. Hardly any call takes longer. A direct one stays until it was unused for so long.
	finishFor = time.Minute
)

// dial connects to the peer, or has another one relay if the direct way is blocked. The error is
// that of the direct way.
func (p *Peer) dial(ctx context.Context, timeout time.Duration) (c *wire.Conn, relayed bool, err error) {
	if p.slowLink.Load() && p.failed.Load() != nil { // the first dial stays short, because a relay may be faster
		timeout = slowDialFor
	}
	if c, err = p.peers.dialPatiently(ctx, p.ID, p.Addr, timeout); err == nil {
		return c, false, nil
	}
	p.peers.cfg.Failed(p, err)
	if c = p.peers.dialThrough(ctx, p.ID, p.Addr, relayFor, askFew); c != nil {
		return c, true, nil
	}
	return nil, false, err
}

// useRelayed uses a relayed connection, and tries the direct way meanwhile. It returns the direct
// connection, or nil if the relayed one has ended first.
func (p *Peer) useRelayed(ctx context.Context, c *wire.Conn) (direct *wire.Conn) {
	relayed, end := context.WithCancel(ctx)
	var dialing sync.WaitGroup
	dialing.Go(func() { // ends with relayed
		defer end()
		direct = p.dialDirectly(relayed)
	})
	p.adopt(c)
	p.pump(relayed, c)
	end()
	dialing.Wait()
	if direct != nil {
		p.replaced.Store(c)
		finish, cancel := context.WithTimeout(ctx, finishFor)
		context.AfterFunc(finish, func() {
			cancel()
			c.Close()
			p.replaced.CompareAndSwap(c, nil)
		})
	}
	return direct
}

// dialDirectly tries the direct way until it is open. It returns nil if ctx ends first.
func (p *Peer) dialDirectly(ctx context.Context) *wire.Conn {
	for pause := backoff.New(time.Second, directEvery); ; {
		tasks.Sleep(ctx, pause.Next())
		c, err := p.peers.dialMember(ctx, p.ID, p.Addr, DialFor)
		if err == nil {
			return c
		}
		if ctx.Err() != nil {
			return nil
		}
		p.warn("cluster: the direct way to a member is blocked: another one relays", err)
	}
}
