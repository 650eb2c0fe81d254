// Package asks has the named request/response services that members call on each other, for the packages above it.
// It owns the table of handlers. It may call gate and callback, and sends requests to peers.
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

// Services holds the service handlers of one node, and calls those of other members. It is safe for concurrent use.
type Services struct {
	cfg     Config
	handled sync.Map                // by service: the *handler made by Handle
	atOnce  map[string]quickHandler // by service
}

// New returns a table without services.
func New(cfg Config) *Services { return &Services{cfg: cfg, atOnce: make(map[string]quickHandler)} }

// Handle registers f to answer Ask for a service on this member. Each request has its own goroutine, and a context that
// ends after HandleTimeout or with the node's Close. Close waits for f until that deadline. An answer over MaxValue
// becomes an error.
func (s *Services) Handle(service string, f func(ctx context.Context, request string) ([]byte, error)) {
	s.handled.Store(strings.Clone(service), &handler{f: f, running: make(chan struct{}, callback.MaxLoaders)})
}

// quickHandler serves a request on the goroutine that reads the connection, so it must not block.
// If it returns nil, it calls done exactly once.
type quickHandler func(request string, done func([]byte, error)) error

// HandleAtOnce registers a handler that runs without a goroutine of its own. Call it before the node listens.
func (s *Services) HandleAtOnce(service string, f quickHandler) {
	s.atOnce[service] = f
}

// handler is a function that was registered with Handle, with the counts that limit its concurrency.
type handler struct {
	f         func(ctx context.Context, request string) ([]byte, error)
	running   chan struct{} // a semaphore that limits the concurrent calls of f
	abandoned atomic.Int64  // how many calls of f still run after their deadline
}

// Ask sends a request of up to MaxValue bytes to a service of another active member, and waits for the answer.
// It gives up after 1 s, or after the node's RequestTimeout if that is set.
func (s *Services) Ask(ctx context.Context, member, service, request string) ([]byte, error) {
	p, err := s.peerFor(member, request)
	if err != nil {
		return nil, err
	}
	return s.ask(ctx, p, service, request, nil)
}

// AskSlowService is Ask for an idempotent service that may be slow. It waits for up to HandleTimeout, unless the member
// seems to hang. It repeats the request only if the member's connection was too congested to send the answer.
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

// peerFor returns the peer with that member name. It fails if the member is not active, the request is too large, or
// this node is closed.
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

// ask sends one request and waits for the answer. more, which may be nil, can extend the timeout: see
// wire.Pending.KeepOpen.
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
