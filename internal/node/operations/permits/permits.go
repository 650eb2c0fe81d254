// Package permits serializes the nodes that update one key. The requests for permits are kept with each cache in the
// registry. It may call gate and asks, and sends requests to the key's owner.
package permits

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/node/formats/ring"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/membership/peers"
	"github.com/peercache/peercache/internal/node/requests/asks"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/node/requests/gate"
	"github.com/peercache/peercache/internal/node/state/registry"
	"github.com/peercache/peercache/internal/protocol"
)

// Config is what the package needs of the node. cluster.Config explains the settings.
type Config struct {
	Caches  *registry.Registry
	Gate    *gate.Gate
	ID      protocol.Member
	Members *members.Members
	Tasks   *tasks.Group
	Asks    *asks.Services
}

// Permits serializes the nodes that update one key. All methods may be called from any goroutine.
type Permits struct {
	cfg Config
}

// New returns the permits of a node, and lets them answer the other members.
func New(cfg Config) *Permits {
	ps := &Permits{cfg}
	cfg.Asks.HandleAtOnce(PermitService, ps.onPermit)
	return ps
}

// Of nodes that race to update a key, the one nearest to the owner would always win. So they ask the
// owner for a permit before they read, and get it in the order of their requests. A permit only
// gives fairness: the write still depends on the version that was read. So a node goes on without
// one if the owner is silent, is busy, or has a version without permits.

// PermitService is the internal Ask service that every node has for update permits. A request is one of the bytes
// below, the three numbers of a tasks.PermitRequest, and the name of the cache. The answer to permitWanted
// has one byte if another node was ahead, and is empty otherwise.
const PermitService = "\x00update"

const (
	permitWanted byte = iota + 1
	permitReturned
)

// Permit is this node's right to update a key next, or its place in the queue for that. It must be released. The
// zero value is no permit.
type Permit struct {
	tasks.PermitRequest
	namespace *registry.Namespace
	owner     *peers.Peer // nil: this node
}

// AwaitPermit waits until this node may update a key, for half of the call's time at
// most. It asks another node only if the key is contended, or may be.
func (ps *Permits) AwaitPermit(ctx context.Context, ns *registry.Namespace, hash uint64) Permit {
	h := ps.cfg.Members.View().Owner(ring.SlotOf(hash))
	if h == nil || h.Peer != nil && !ns.Streaks.Due(hash) || ps.cfg.Gate.Refusal() != nil {
		return Permit{}
	}
	p := Permit{PermitRequest: tasks.PermitRequest{Key: hash, Node: uint64(ps.cfg.ID), Number: rand.Uint64()}, namespace: ns, owner: h.Peer}
	if p.owner == nil {
		ps.awaitPermitHere(ctx, p)
		return p
	}
	answer, err := p.owner.Call(ctx, codec.KindAsk, p.request(permitWanted), ps.cfg.Gate.Timeout(ctx)/2)
	if len(answer) > 0 {
		ns.Streaks.Contended(hash)
	}
	// After an error other than a timeout or a cancellation, the owner has not queued the request.
	if err != nil && !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return Permit{}
	}
	return p
}

func (ps *Permits) awaitPermitHere(ctx context.Context, p Permit) {
	granted := make(chan struct{}, 1)
	if !p.namespace.Permits.Request(p.PermitRequest, func(bool) { granted <- struct{}{} }) || len(granted) > 0 {
		return
	}
	ctx, cancel := requestctx.WithTimeout(ctx, ps.cfg.Gate.Timeout(ctx)/2)
	defer cancel()
	tasks.Await(ctx, granted, ps.cfg.Tasks.Context().Done())
}

// ReleasePermit does not wait for the owner. If the request is lost, the permit expires.
func (ps *Permits) ReleasePermit(p Permit) {
	switch {
	case p.owner != nil:
		ps.cfg.Tasks.Go(func(ctx context.Context) { // ends with the call
			_, _ = p.owner.Call(ctx, codec.KindAsk, p.request(permitReturned), tasks.PermitFor)
		})
	case p.namespace != nil:
		p.namespace.Permits.Release(p.PermitRequest)
	}
}

func (p Permit) request(what byte) []byte {
	b := append(codec.AppendAsk(nil, PermitService, ""), what)
	for _, number := range []uint64{p.Key, p.Node, p.Number} {
		b = binary.BigEndian.AppendUint64(b, number)
	}
	return append(b, p.namespace.Name...)
}

// onPermit answers another node's request as the key's owner.
func (ps *Permits) onPermit(request string, done func([]byte, error)) error {
	const head = 1 + 3*8
	if len(request) <= head || request[0] != permitWanted && request[0] != permitReturned {
		return fmt.Errorf("%w: a request for a permit", codec.ErrMalformed)
	}
	number := func(i int) uint64 { return binary.BigEndian.Uint64([]byte(request[1+8*i:][:8])) }
	permitRequest := tasks.PermitRequest{Key: number(0), Node: number(1), Number: number(2)}
	answer := func(contended bool) {
		var b []byte
		if contended {
			b = []byte{1}
		}
		done(b, nil)
	}
	switch ns := ps.cfg.Caches.Get(request[head:]); {
	case ns == nil: // no write of this cache has come yet
		answer(false)
	case request[0] == permitReturned:
		ns.Permits.Release(permitRequest)
		answer(false)
	case !ns.Permits.Request(permitRequest, answer):
		return fmt.Errorf("%w: %d requests for permits wait", failure.ErrOverloaded, tasks.MaxPermitRequests)
	}
	return nil
}
