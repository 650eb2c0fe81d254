package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/peercache/peercache/internal/config/address"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/wire"
)

// ErrReplaced says that the member's process has ended, and another one has its address.
var ErrReplaced = errors.New("cluster: another node answers at the member's address")

// Refused reports whether the other side has refused a dial. A full backlog, a lack of
// local ports, a reset and silence are no refusals.
func Refused(err error) bool { return unconnected(err) && address.IsErrno(err, syscall.ECONNREFUSED) }

func unconnected(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "dial"
}

// dialMember connects to a member. It fails if another node answers at that address.
func (s *Peers) dialMember(ctx context.Context, id protocol.Member, addr string, timeout time.Duration) (*wire.Conn, error) {
	return s.dialWith(ctx, s.wire, id, addr, timeout)
}

// dialPatiently is dialMember, but timeout bounds only the connecting. A slow handshake shows that the way is open and that
// a node is busy, and beginning it again would add to the load.
func (s *Peers) dialPatiently(ctx context.Context, id protocol.Member, addr string, timeout time.Duration) (*wire.Conn, error) {
	set := s.wire
	connect := set.Dial
	if connect == nil {
		connect = new(net.Dialer).DialContext
	}
	set.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		return connect(ctx, network, addr)
	}
	return s.dialWith(ctx, set, id, addr, timeout+wire.HandshakeTimeout)
}

func (s *Peers) dialWith(ctx context.Context, set wire.Config, id protocol.Member, addr string, timeout time.Duration) (*wire.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c, err := wire.Dial(ctx, addr, set, s.serve)
	if errors.Is(err, wire.ErrForeign) {
		return nil, fmt.Errorf("%w: %w", ErrReplaced, err)
	}
	if err != nil {
		return nil, err
	}
	if SenderOf(c.Peer()) != id {
		c.Close()
		return nil, fmt.Errorf("%w: %s", ErrReplaced, addr)
	}
	return c, nil
}

// Reach returns nil if a member answers, directly or through another one.
func (s *Peers) Reach(ctx context.Context, id protocol.Member, addr string, timeout time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	atATime := askAll // a drop may follow, and only one member may reach it
	if s.strained.Load() {
		atATime = askFew
	}
	var through *wire.Conn
	var trying sync.WaitGroup
	trying.Go(func() { // ends with ctx
		through = s.dialThrough(ctx, id, addr, timeout, atATime)
		if through != nil {
			cancel()
		}
	})
	err := s.ReachDirectly(ctx, id, addr, timeout)
	replaced := errors.Is(err, ErrReplaced)
	if err == nil || replaced {
		cancel()
	}
	trying.Wait()
	if through != nil {
		through.Close()
		if !replaced {
			return nil
		}
	}
	return err
}

// ReachDirectly returns nil if a member answers directly.
func (s *Peers) ReachDirectly(ctx context.Context, id protocol.Member, addr string, timeout time.Duration) error {
	c, err := s.dialMember(ctx, id, addr, timeout)
	if err == nil {
		c.Close()
	}
	return err
}
