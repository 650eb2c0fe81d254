package peers

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
	"github.com/peercache/peercache/internal/wire"
)

// If two members cannot reach each other, a third one relays between them. Otherwise no slot could
// change its owner until the link is back, because every member has to grant it.

// pollFor is how long the others have to answer askAbout. A LAN needs a few
// milliseconds: slower members have no say.
const pollFor = 500 * time.Millisecond

// How many members are asked at a time. Each of them dials. On a busy machine many members of a crowd seem unreachable, and
// asking all about each would keep the machine busy.
const (
	askFew = 4
	askAll = math.MaxInt
)

// direct reports whether there is a direct connection to a member. Only then this node can relay to it.
func direct(p *Peer) bool { return p != nil && p.Connected() && !p.relayed.Load() }

// dialThrough connects to a member through another one, or returns nil.
func (s *Peers) dialThrough(ctx context.Context, id protocol.Member, addr string, timeout time.Duration, atATime int) *wire.Conn {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	relay := s.askAbout(ctx, codec.KindRelay, id, min(timeout, pollFor), atATime)
	if relay == nil {
		return nil
	}
	set := s.wire
	set.Dial = s.wire.Through(relay.Addr, binary.BigEndian.AppendUint64(nil, uint64(id)))
	c, err := s.dialWith(ctx, set, id, addr, timeout)
	if err != nil {
		s.cfg.Log.Debug("cluster: cannot reach a member through another one", "addr", addr, "through", relay.Name, "err", err)
		return nil
	}
	return c
}

// OthersReach reports whether any other member can connect to the member id.
func (s *Peers) OthersReach(ctx context.Context, id protocol.Member) bool {
	return s.askAbout(ctx, codec.KindReach, id, pollFor, askAll) != nil
}

// askAbout asks the others whether they can connect to a member (KindReach) or relay to it
// (KindRelay). It returns the first that says yes, or nil. Silence counts as no.
func (s *Peers) askAbout(ctx context.Context, kind wire.Kind, id protocol.Member, timeout time.Duration, atATime int) *Peer {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var candidates []*Peer
	for other, p := range s.All() {
		if other != id && (direct(p) || kind == codec.KindReach && p.Connected()) {
			candidates = append(candidates, p)
		}
	}
	if len(s.All()) <= timing.FewNodes {
		atATime = askAll
	}
	question := binary.BigEndian.AppendUint64(nil, uint64(id))
	said := make(chan *Peer, len(candidates)) // nil is a no
	for open := 0; ; open-- {
		for ; open < atATime && len(candidates) > 0 && ctx.Err() == nil; candidates = candidates[1:] {
			p := candidates[0]
			ask := func(context.Context) { // ends with the call
				if b, err := p.Call(ctx, kind, question, timeout); err == nil && bytes.Equal(b, say(true)) {
					said <- p
				} else {
					said <- nil
				}
			}
			if s.cfg.Tasks.Go(ask) {
				open++
			}
		}
		if open == 0 {
			return nil
		}
		if p := <-said; p != nil {
			return p
		}
	}
}

// say returns the answer to a question of askAbout.
func say(yes bool) []byte { return []byte{codec.Flags(yes)} }

// OnReach answers another member's question whether a third one lives as far as this node can tell: it does not
// refuse a new connection.
func (s *Peers) OnReach(_ protocol.Member, id []byte) ([]byte, error) {
	err := s.reachAgain(id)
	return say(!Refused(err) && !errors.Is(err, ErrReplaced)), nil
}

// OnRelay answers another member's question whether this node can relay to a third one.
func (s *Peers) OnRelay(_ protocol.Member, id []byte) ([]byte, error) {
	if s.relay(id) != "" && s.strained.Load() {
		tasks.Sleep(s.cfg.Tasks.Context(), timing.LeastDial/2) // so that a member wins that has dialed
		return say(true), nil
	}
	return say(s.relay(id) != "" && s.reachAgain(id) == nil), nil
}

// reachAgain makes a new connection to a member, as a relay does. The one that there is may be older than a
// firewall. Members that ask at the same time share one attempt.
func (s *Peers) reachAgain(id []byte) error {
	d := codec.NewDecoder(id)
	p := s.Get(d.Member())
	if p == nil {
		return ErrReplaced
	}
	_, err, _ := s.reaching.Do(string(id), func() (any, error) {
		return nil, s.ReachDirectly(s.cfg.Tasks.Context(), p.ID, p.Addr, timing.LeastDial)
	})
	return err
}

// relay returns the address of a member that another one wants to reach through this node. It
// names only members that this node reaches directly.
func (s *Peers) relay(id []byte) string {
	d := codec.NewDecoder(id)
	if p := s.Get(d.Member()); direct(p) {
		return p.Addr
	}
	return ""
}
