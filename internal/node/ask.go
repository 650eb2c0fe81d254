package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/failure"
)

// Handle is documented at cluster.Node.Handle.
func (n *Node) Handle(service string, f func(ctx context.Context, request string) ([]byte, error)) {
	n.handled.Store(strings.Clone(service), &handler{f: f, running: make(chan struct{}, callback.MaxLoaders)})
}

// quickHandler serves a request on the connection's reader, so it must not wait. If it returns nil, it calls done once.
type quickHandler func(request string, done func([]byte, error)) error

// handleAtOnce is Handle for a quickHandler. Call it before the node listens.
func (n *Node) handleAtOnce(service string, f quickHandler) {
	if n.atOnce == nil {
		n.atOnce = make(map[string]quickHandler)
	}
	n.atOnce[service] = f
}

// handler is what Handle was given.
type handler struct {
	f         func(ctx context.Context, request string) ([]byte, error)
	running   chan struct{} // limits how many run at the same time
	abandoned atomic.Int64  // how many still run after their deadline
}

// Ask is documented at cluster.Node.Ask.
func (n *Node) Ask(ctx context.Context, member, service, request string) ([]byte, error) {
	if n.Gate.Shut.Load() {
		return nil, failure.ErrClosed
	}
	if err := n.Gate.CheckValue(len(request)); err != nil {
		return nil, err
	}
	v := n.members.View()
	i, ok := slices.BinarySearch(v.Ring.Names(), member)
	if !ok || v.Holders[i].Peer == nil {
		return nil, fmt.Errorf("%w: no other active member is called %q", failure.ErrUnavailable, member)
	}
	b, err := v.Holders[i].Peer.Call(ctx, codec.KindAsk, codec.AppendAsk(nil, service, request), n.Gate.Timeout(ctx))
	if err != nil {
		return nil, failure.CallError(err, member)
	}
	return b, nil
}

// onAsk answers a request of another member's application.
func (n *Node) onAsk(ctx context.Context, body []byte, done func([]byte, error)) error {
	service, request, err := codec.DecodeAsk(body)
	if err == nil {
		err = n.Gate.CheckValue(len(request))
	}
	if err != nil {
		return err
	}
	if serve := n.atOnce[service]; serve != nil {
		return serve(request, done)
	}
	v, ok := n.handled.Load(service)
	if !ok {
		return fmt.Errorf("cluster: %s has no service %q", n.cfg.Name, service)
	}
	h := v.(*handler)
	return n.callbacks.SpawnOneOf(h.running, &h.abandoned, func(_ context.Context, r *callback.Run) {
		ctx, cancel := context.WithTimeout(ctx, n.cfg.HandleTimeout)
		defer cancel()
		var answer []byte
		var err error
		r.Start(n.cfg.HandleTimeout, func() {
			err = n.callbacks.Call("the function for "+service, func() (err error) {
				answer, err = h.f(ctx, request)
				return err
			})
		})
		select {
		case <-r.Returned:
		case <-r.Overdue.C:
			n.log.Warn("cluster: a function of Handle ignores the end of its context, and is abandoned", "service", service)
			done(nil, fmt.Errorf("cluster: the function for %s has not returned in time: %w", service, context.DeadlineExceeded))
			return
		}
		if err == nil {
			err = n.Gate.CheckValue(len(answer))
		}
		done(answer, err)
	})
}
