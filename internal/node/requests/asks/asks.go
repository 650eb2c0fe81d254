// Package asks has the named services that members ask of each other: those of the application, and those of the
// packages above this one. It owns their table. It may call gate and callback, and sends requests to the peers in the view.
package asks

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/requests/server"
)

// Config is what the package needs of the node.
type Config struct {
	HandleTimeout time.Duration
	Name          string

	Callbacks *callback.Runner
	Gate      *gate.Gate
	Log       *slog.Logger
	Members   *members.Members
}

// Services is the table of one node. All methods may be called from any goroutine.
type Services struct {
	cfg     Config
	handled sync.Map                // by service: the *handler made by Handle
	atOnce  map[string]quickHandler // by service
}

// New returns a table without services.
func New(cfg Config) *Services { return &Services{cfg: cfg, atOnce: make(map[string]quickHandler)} }

// Handle is documented at cluster.Node.Handle.
func (s *Services) Handle(service string, f func(ctx context.Context, request string) ([]byte, error)) {
	s.handled.Store(strings.Clone(service), &handler{f: f, running: make(chan struct{}, callback.MaxLoaders)})
}

// quickHandler serves a request on the connection's reader, so it must not wait. If it returns nil, it calls done once.
type quickHandler func(request string, done func([]byte, error)) error

// HandleAtOnce is Handle for a quickHandler. Call it before the node listens.
func (s *Services) HandleAtOnce(service string, f quickHandler) {
	s.atOnce[service] = f
}

// handler is what Handle was given.
type handler struct {
	f         func(ctx context.Context, request string) ([]byte, error)
	running   chan struct{} // limits how many run at the same time
	abandoned atomic.Int64  // how many still run after their deadline
}

// Ask is documented at cluster.Node.Ask.
func (s *Services) Ask(ctx context.Context, member, service, request string) ([]byte, error) {
	p, err := s.peerFor(member, request)
	if err != nil {
		return nil, err
	}
	return s.ask(ctx, p, service, request, nil)
}

// AskSlowService is Ask for a service that may be slow, and safe to ask twice. It waits as long as the member's
// function may take, unless the member seems to hang. It asks again only if the answer had no room.
func (s *Services) AskSlowService(ctx context.Context, member, service, request string) ([]byte, error) {
	p, err := s.peerFor(member, request)
	if err != nil {
		return nil, err
	}
	ctx, cancel := requestctx.WithTimeout(ctx, s.cfg.HandleTimeout)
	defer cancel()
	more := func() time.Duration {
		if p.Overdue() {
			return 0
		}
		return gate.LastRetry
	}
	for !p.Overdue() {
		answer, err := s.ask(ctx, p, service, request, more)
		if !server.IsPutOff(err) {
			return answer, err
		}
		tasks.Sleep(ctx, gate.LastRetry)
	}
	return nil, fmt.Errorf("%w: %s seems to hang", failure.ErrUnavailable, member)
}

// peerFor returns the member to which a request may be sent.
func (s *Services) peerFor(member, request string) (*peers.Peer, error) {
	if s.cfg.Gate.IsShut() {
		return nil, failure.ErrClosed
	}
	if err := s.cfg.Gate.CheckValue(len(request)); err != nil {
		return nil, err
	}
	v := s.cfg.Members.View()
	i, ok := slices.BinarySearch(v.Ring.Names(), member)
	if !ok || v.Holders[i].Peer == nil {
		return nil, fmt.Errorf("%w: no other active member is called %q", failure.ErrUnavailable, member)
	}
	return v.Holders[i].Peer, nil
}

// ask makes one request. For more, see wire.Pending.KeepOpen.
func (s *Services) ask(ctx context.Context, p *peers.Peer, service, request string, more func() time.Duration) ([]byte, error) {
	r, err := p.Start(ctx, codec.KindAsk, codec.AppendAsk(nil, service, request), nil, s.cfg.Gate.Timeout(ctx), 0)
	if err != nil {
		return nil, failure.CallError(err, p.Name)
	}
	r.KeepOpen(more)
	r.Flush()
	b, err := r.Finish()
	if server.IsPutOff(err) {
		return nil, fmt.Errorf("%w: %s has no room for the answer: %w", failure.ErrOverloaded, p.Name, err)
	}
	if err != nil {
		return nil, failure.CallError(err, p.Name)
	}
	return b, nil
}

// OnAsk answers a request of another member's application.
func (s *Services) OnAsk(ctx context.Context, body []byte, done func([]byte, error)) error {
	service, request, err := codec.DecodeAsk(body)
	if err == nil {
		err = s.cfg.Gate.CheckValue(len(request))
	}
	if err != nil {
		return err
	}
	if serve := s.atOnce[service]; serve != nil {
		return serve(request, done)
	}
	v, ok := s.handled.Load(service)
	if !ok {
		return fmt.Errorf("cluster: %s has no service %q", s.cfg.Name, service)
	}
	h := v.(*handler)
	return s.cfg.Callbacks.SpawnOneOf(h.running, &h.abandoned, func(_ context.Context, r *callback.Run) {
		ctx, cancel := context.WithTimeout(ctx, s.cfg.HandleTimeout)
		defer cancel()
		var answer []byte
		var err error
		r.Start(s.cfg.HandleTimeout, func() {
			err = s.cfg.Callbacks.Call("the function for "+service, func() (err error) {
				answer, err = h.f(ctx, request)
				return err
			})
		})
		select {
		case <-r.Returned:
		case <-r.Overdue.C:
			s.cfg.Log.Warn("cluster: a function of Handle ignores the end of its context, and is abandoned", "service", service)
			done(nil, fmt.Errorf("cluster: the function for %s has not returned in time: %w", service, context.DeadlineExceeded))
			return
		}
		if err == nil {
			err = s.cfg.Gate.CheckValue(len(answer))
		}
		done(answer, err)
	})
}
