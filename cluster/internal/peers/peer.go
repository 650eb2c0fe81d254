package peers

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster/internal/latency"
	"github.com/peercache/peercache/cluster/internal/tasks"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

const (
	// DialFor bounds a dial. The first dials get less: if the first packet of a connection
	// is lost, TCP repeats it only after a second.
	DialFor      = 2 * time.Second
	firstDialFor = 250 * time.Millisecond
	// The pause before a peer is dialled again. Each one is twice as long as the last.
	firstRedial = 10 * time.Millisecond
	lastRedial  = time.Second
	// unreachableAfter is when a log line says that a peer cannot be reached. One that no
	// other member can reach either is out of the table by then.
	unreachableAfter = 10 * time.Second
)

// Peer is another member.
type Peer struct {
	ID   protocol.Member
	Name string
	Addr string

	peers  *Peers
	conn   atomic.Pointer[wire.Conn] // nil while there is none
	failed atomic.Pointer[error]     // of the last dial; nil if that made a connection
	queue  queue

	Reads    latency.Histogram // how long requests for keys took, the failed ones included
	Failures atomic.Uint64     // requests without an answer, for want of a connection too
	Relayed  atomic.Bool       // see relayed.go

	warned string             // the last warning; empty while the direct way is open. Only run and dialDirectly use it, in turn.
	end    context.CancelFunc // nil until start. Only Set uses it.
}

// start begins to keep up a connection, in a goroutine that ends with the peer.
func (p *Peer) start() {
	running := p.peers.cfg.Tasks
	ctx, end := context.WithCancel(running.Context())
	p.end = end
	running.Go(func(context.Context) { p.run(ctx) })
}

// Connected reports whether there is a connection.
func (p *Peer) Connected() bool { return p.conn.Load() != nil }

// Err returns why there is no connection, if a dial has failed.
func (p *Peer) Err() error {
	if err := p.failed.Load(); err != nil && !p.Connected() {
		return *err
	}
	return nil
}

func (p *Peer) run(ctx context.Context) {
	cfg := &p.peers.cfg
	log := cfg.Log
	pause, timeout := firstRedial, firstDialFor
	lost := cfg.Now()
	var direct *wire.Conn // takes the place of a relayed connection. If ctx has ended, it must still be closed.
	for direct != nil || ctx.Err() == nil {
		c, relayed, err := direct, false, error(nil)
		if c == nil {
			c, relayed, err = p.dial(ctx, timeout)
		}
		if err != nil {
			if cfg.Now() >= lost+unreachableAfter {
				p.warn("cluster: no connection to a member that others hear: calls that need it fail", err)
			}
			p.failed.Store(&err)
			timeout = min(2*timeout, DialFor)
			log.Debug("cluster: cannot reach member", "member", p.Name, "addr", p.Addr, "err", err)
			backOff(ctx, &pause)
			continue
		}
		if !relayed && p.warned != "" {
			p.warned = ""
			log.Info("cluster: connected again", "member", p.Name)
		}
		timeout = firstDialFor
		p.failed.Store(nil)
		p.Relayed.Store(relayed)
		p.conn.Store(c)
		cfg.Connected(p)
		began := cfg.Now()
		if direct = nil; relayed {
			direct = p.pumpRelayed(ctx, c)
		} else {
			p.pump(ctx, c)
		}
		if direct != nil {
			continue
		}
		p.conn.Store(nil)
		p.Relayed.Store(false)
		c.Close()
		if lost = cfg.Now(); lost > began+time.Second {
			pause = firstRedial
		}
		backOff(ctx, &pause)
	}
}

// warn logs why the direct way is closed, once for each outage.
func (p *Peer) warn(what string, err error) {
	if p.warned != what {
		p.warned = what
		p.peers.cfg.Log.Warn(what, "member", p.Name, "addr", p.Addr, "err", err)
	}
}

func backOff(ctx context.Context, pause *time.Duration) {
	tasks.Sleep(ctx, *pause)
	*pause = min(2**pause, lastRedial)
}
