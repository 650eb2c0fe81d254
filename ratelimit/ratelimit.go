// Package ratelimit limits how often a user, a tenant or an address may call, on all replicas together.
//
//	limiter, err := ratelimit.New(node, "api", ratelimit.Options{Limit: 100, Per: time.Minute})
//	if err != nil {
//		return err
//	}
//	handler = limiter.Middleware(tenantOf)(handler) // tenantOf returns the key of a request
//
// # The bound
//
// The algorithm is a sliding window log. Of one key's calls that begin and end within any span of Options.Per, at most
// Options.Limit pass. That also holds during a deploy, while a replica crashes or hangs, while other caches fill the
// nodes, and whatever time the hosts' clocks show. Refused calls do not count.
//
// In doubt, the limiter refuses. A limit over 16 is logged in groups of calls, so a call may be refused once over 15/16 of
// the limit have passed. A call may count for a few round trips longer than Per. If it meets a failover, it may count
// longer by that time, count twice, or count although it has failed.
//
// A key starts afresh only if the cluster [loses its entry], as when all replicas restart or two fail at once.
//
// # The cost
//
// A call that passes reads and writes the key at its owner. Concurrent calls on a replica share these two round trips.
// A replica remembers until when a key is refused, for 16,384 keys of each limiter, and sends no message meanwhile.
//
// A key takes up to about 400 bytes on its owner and on its backup, for 1.5 to 2 times Per after its last call has passed. It is
// never evicted. If a scan uses up Options.Reserve, these keys go on as before, and new keys get [cluster.ErrFull].
//
// [loses its entry]: https://github.com/peercache/peercache/blob/main/docs/guarantees.md#what-each-failure-does
package ratelimit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/recent"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/quietlog"
)

// Options configure a Limiter. Limit and Per are required. While a deploy changes them, each replica applies its own to
// the calls of all replicas.
type Options struct {
	// Limit is how many calls of one key may pass within Per.
	Limit int
	// Per is the length of the window, from 100 ms to 366 days.
	Per time.Duration
	// OnError answers a request of the middleware for which Allow has failed. To let the request pass, call next.
	// The default answers 503, and tells slog.Default.
	OnError func(w http.ResponseWriter, r *http.Request, next http.Handler, err error)
	// Cache is the name of the cache on the node. All limiters share the default, "ratelimit", because only 16 caches can
	// have a reserve. With a cache of its own, a limiter takes new keys even while a scan fills that of the others.
	Cache string
	// Reserve is the part of each node's memory for that cache: see cluster.Options.NeverEvict. The default is 1/16.
	// Give all limiters of a cache the same.
	Reserve float64
}

const (
	minPer = 100 * time.Millisecond
	maxPer = 366 * 24 * time.Hour
	// maxWait outlasts a failover.
	maxWait = 8 * time.Second
	// maxRefusals bounds the memory of refusals. A key that it forgets costs one more read.
	maxRefusals = 16384
)

// Limiter enforces one limit for each key. Its methods may be called from any goroutine.
type Limiter struct {
	name         string
	o            Options
	entries      *cluster.Cache[[]byte]
	refusedUntil recent.Map[digest, time.Time]
	log          *slog.Logger
}

// digest stands for a key, which may be long or secret.
type digest [16]byte

// New returns the limiter with this name. The limiters of one name on all replicas count together.
func New(n *cluster.Node, name string, o Options) (*Limiter, error) {
	switch {
	case name == "" || len(name) > 255:
		return nil, fmt.Errorf("ratelimit: the name has %d bytes: want 1 to 255", len(name))
	case o.Limit < 1 || o.Limit > math.MaxInt32:
		return nil, fmt.Errorf("ratelimit: Limit is %d: want 1 to %d", o.Limit, math.MaxInt32)
	case o.Per < minPer || o.Per > maxPer:
		return nil, fmt.Errorf("ratelimit: Per is %v: want %v to 366 days, like time.Minute", o.Per, minPer)
	}
	entries, err := cluster.NewCache(n, cmp.Or(o.Cache, "ratelimit"), cluster.Options[[]byte]{NeverEvict: true, Reserve: cmp.Or(o.Reserve, 1.0/16)})
	if err != nil {
		return nil, fmt.Errorf("ratelimit: %w", err)
	}
	return &Limiter{
		name:         name,
		o:            o,
		entries:      entries,
		refusedUntil: recent.New[digest, time.Time](maxRefusals),
		log:          quietlog.New(quietlog.FollowDefault(slog.Default()), 1, quietlog.Message),
	}, nil
}

// Result is the answer to one call.
type Result struct {
	Allowed bool
	// Remaining is how many more calls could pass now.
	Remaining int
	// RetryAfter is how long it takes until the next call can pass. It is 0 unless Remaining is 0.
	RetryAfter time.Duration
}

// Allow reports whether a call for the key may pass, and counts it if so. Any string is a key, even the empty one.
//
// Allow waits for a failover for up to 8 s, unless ctx or a cluster.Config.RequestTimeout ends that sooner. If the cluster
// cannot count the call, the error is cluster.ErrUnavailable, ErrOverloaded, ErrFull or ErrClosed, and Allowed is false.
func (l *Limiter) Allow(ctx context.Context, key string) (Result, error) {
	sum := sha256.Sum256([]byte(key))
	id := digest(sum[:])
	if until, ok := l.refusedUntil.Peek(id); ok {
		if wait := time.Until(until); wait > 0 {
			return Result{RetryAfter: wait}, nil
		}
	}

	ctx, cancel := requestctx.WithTimeout(ctx, maxWait)
	defer cancel()
	v, err := l.count(ctx, id)
	if errors.Is(err, cluster.ErrUnavailable) && ctx.Err() == nil { // the owner may have crashed, and counting twice is safe
		v, err = l.count(ctx, id)
	}
	if err != nil {
		return Result{}, fmt.Errorf("ratelimit: %w", err)
	}
	if v.remaining > 0 {
		return Result{Allowed: true, Remaining: v.remaining}, nil
	}
	l.refusedUntil.Add(id, v.next)
	return Result{Allowed: v.allowed, RetryAfter: max(time.Until(v.next), time.Nanosecond)}, nil
}

// count adds a call to the key's log, if the limit allows that.
func (l *Limiter) count(ctx context.Context, id digest) (v verdict, err error) {
	key := l.name + ":" + base64.RawURLEncoding.EncodeToString(id[:])
	err = l.entries.Edit(ctx, key, func(e *cluster.Entry[[]byte]) (write bool, err error) {
		v, err = admit(e, time.Now(), l.o.Limit, l.o.Per)
		return v.allowed, err
	})
	return v, err
}
