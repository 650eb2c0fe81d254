// Package features is one replica of an application that uses every feature, in each way that offers it.
// The files shared.go, typed.go, collections.go, services.go, sessions.go and limits.go have the table of features.
package features

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront"
)

// Role is the name of what a replica's process does.
const Role = "features"

// Replicas is the size of the cluster.
const Replicas = 3

// The questions that a replica answers.
const (
	DoStart   = "start"   // Start: Addresses
	DoConnect = "connect" // Servers: nothing
	DoChoose  = "choose"  // Choice: nothing
	DoFill    = "fill"    // a Way: nothing
	DoWarm    = "warm"    // Turn: nothing
	DoRun     = "run"     // Turn: the number of calls
	DoUsage   = "usage"   // product.Usage
	DoEmpty   = "empty"   // nothing
)

// Start says how to start a replica's node.
type Start struct {
	Index  int
	Secret string
	Join   []string
}

// Addresses are where a replica listens.
type Addresses struct{ Gossip, Peer, Listener string }

// Servers are the addresses of the other processes that a replica calls.
type Servers struct{ Redis, Listener, HTTP string }

// Choice selects what the next turns measure.
type Choice struct {
	Feature int // an index of All
	Size    int
	Seed    uint64
}

// Turn is one measurement.
type Turn struct {
	Way Way
	For time.Duration
}

type replica struct {
	ctx   context.Context
	index int
	node  *cluster.Node
	front *redisfront.Server
	libraries
	clients  map[Way]*redis.Client
	managers map[Way]*scs.SessionManager
	web      *http.Client
	webURL   string

	feature Feature
	inputs
	callers []*rand.Rand
	release context.CancelFunc // ends what the chosen feature has opened
}

// New is the process's proc.Role. The node and the clients end with the process.
func New() (map[string]proc.Handler, func()) {
	r := &replica{ctx: context.Background(), release: func() {}}
	return map[string]proc.Handler{
		DoStart:   proc.Handle(r.start),
		DoConnect: proc.Handle(r.connect),
		DoChoose:  proc.Handle(r.choose),
		DoFill:    proc.Handle(r.fill),
		DoWarm:    proc.Handle(r.warm),
		DoRun:     proc.Handle(r.run),
		DoEmpty:   proc.Handle(r.empty),
		DoUsage: proc.Handle(func(struct{}) (product.Usage, error) {
			return product.Usage{CPU: load.CPU(), Allocs: load.Allocs()}, nil
		}),
	}, nil
}

func (r *replica) start(s Start) (at Addresses, err error) {
	r.index = s.Index
	config := cluster.Config{Name: fmt.Sprint("n", s.Index), Join: s.Join, Secret: s.Secret, Logger: slog.New(slog.DiscardHandler)}
	if r.node, err = cluster.Start(r.ctx, config); err != nil {
		return at, err
	}
	if r.front, err = redisfront.New(r.node, redisfront.Options{}); err != nil {
		return at, err
	}
	l, err := redisfront.Listen(r.ctx, "127.0.0.1:0")
	if err != nil {
		return at, err
	}
	go func() { _ = r.front.Serve(l) }() // ends with the process; if it fails, so do the calls
	return Addresses{r.node.GossipAddr(), r.node.PeerAddr(), l.Addr().String()}, r.libraries.open(r.node)
}

func (r *replica) connect(to Servers) (any, error) {
	client := func(o redis.Options) *redis.Client {
		o.Protocol = 2 // in Redis's favour, because go-redis costs more on a socket in RESP3
		o.ReadTimeout, o.MaxRetries = time.Minute, -1
		return redis.NewClient(&o)
	}
	r.clients = map[Way]*redis.Client{
		Redis: client(redis.Options{Addr: to.Redis}),
		Dial:  client(redis.Options{Dialer: r.front.Dial}),
		TCP:   client(redis.Options{Addr: to.Listener}),
	}
	r.managers = map[Way]*scs.SessionManager{Redis: newManager(redisStore{r.clients[Redis]}), Go: newManager(r.scs)}
	r.web = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}, Timeout: time.Minute}
	r.webURL = "http://" + to.HTTP
	return nil, product.BackedUp(r.ctx, r.node, Replicas)
}

func (r *replica) newCall(ctx context.Context, way Way, key int) *call {
	return &call{replica: r, ctx: ctx, way: way, redis: r.clients[way], first: key, key: r.keys[key]}
}

// choose draws the inputs, which are the same on all replicas. Each caller draws its own keys among them.
func (r *replica) choose(c Choice) (any, error) {
	r.release()
	r.feature = All[c.Feature]
	r.inputs = r.feature.draw(c)
	r.callers = nil
	for i := range r.feature.callers() {
		r.callers = append(r.callers, rand.New(rand.NewPCG(c.Seed, uint64(r.index)<<32|uint64(i))))
	}
	ctx, cancel := context.WithCancel(r.ctx)
	r.release = cancel
	if r.feature.open == nil {
		return nil, nil
	}
	return nil, r.feature.open(r.newCall(ctx, Go, 0))
}

// fill stores this replica's share of the keys.
func (r *replica) fill(way Way) (any, error) {
	fill := r.feature.steps(way).fill
	if fill == nil {
		return nil, nil
	}
	return nil, load.Each(len(r.keys), func(key int) error {
		if key%Replicas != r.index {
			return nil
		}
		return fill(r.newCall(r.ctx, way, key))
	})
}

// warm opens connections and fills near copies. A profile begins after it.
func (r *replica) warm(t Turn) (_ any, err error) {
	if r.feature.onlyReads {
		stride := 1
		if r.feature.Unit == Keys {
			stride = r.size
		}
		for key := 0; key < len(r.keys) && err == nil; key += stride {
			err = r.feature.steps(t.Way).call(r.newCall(r.ctx, t.Way, key))
		}
	}
	if err == nil {
		_, err = r.run(t)
	}
	if err != nil {
		return nil, err
	}
	return nil, proc.RestartProfile()
}

// run lets each caller make calls without a pause, at least one.
func (r *replica) run(t Turn) (total int, err error) {
	do, end := r.feature.steps(t.Way).call, time.Now().Add(t.For)
	counts := make([]int, len(r.callers))
	err = load.Each(len(r.callers), func(caller int) error {
		c := r.newCall(r.ctx, t.Way, 0)
		for c.number = 0; c.number == 0 || time.Now().Before(end); c.number++ {
			c.first = r.callers[caller].IntN(len(r.keys))
			c.key = r.keys[c.first]
			if err := do(c); err != nil {
				return err
			}
		}
		counts[caller] = c.number
		return nil
	})
	for _, n := range counts {
		total += n
	}
	return total, err
}

// empty removes what the chosen feature has stored, so that the next one neither lists it nor collects it.
func (r *replica) empty(struct{}) (any, error) {
	for _, way := range []Way{Redis, Dial} {
		if err := r.clients[way].FlushDB(r.ctx).Err(); err != nil {
			return nil, err
		}
	}
	if err := httpClear(r.newCall(r.ctx, HTTP, 0)); err != nil {
		return nil, err
	}
	return nil, r.libraries.clear(r.ctx)
}
