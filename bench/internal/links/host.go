package links

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
)

// The questions that a host answers before DoCall, in their order.
const (
	doPlugIn = "plug in" // place
	doFill   = "fill"    // nothing
	doLimit  = "limit"   // megabits a second
)

const (
	redisHost = Replicas
	redisPort = 6379

	sessions       = 1000
	readsPerSecond = 50 // of each replica
	storedValue    = 10_000
	// writtenBytes is what the keys of a writer hold. It then begins again with the first, so that only queues make memory grow.
	writtenBytes = 5e6
)

type place struct {
	Setup
	Index int
}

// host is a replica of the application, or keeps the Redis server.
type host struct {
	place
	ctx     context.Context
	store   *scsstore.Store
	set     func(key string, value []byte) error
	usage   func() (product.Usage, error)
	close   func()
	written int // by earlier loads
}

// NewHost is the proc.Role of HostRole.
func NewHost() (map[string]proc.Handler, func()) {
	ctx, cancel := context.WithCancel(context.Background())
	h := &host{ctx: ctx, usage: ownUsage, close: func() {}}
	end := func() {
		cancel()
		h.close()
	}
	return map[string]proc.Handler{
		doPlugIn: proc.Handle(h.plugIn), doFill: proc.Handle(h.fill), doLimit: proc.Handle(limit), DoCall: proc.Handle(h.call),
	}, end
}

func ownUsage() (product.Usage, error) {
	peak, err := product.OwnPeakRSS()
	return product.Usage{CPU: load.CPU(), PeakRSS: peak}, err
}

func (h *host) plugIn(p place) (any, error) {
	h.place = p
	return nil, plugIn(p.Index)
}

// fill starts the product, and stores this replica's share of the data.
func (h *host) fill(struct{}) (any, error) {
	if h.Redis {
		return nil, h.startRedis()
	}
	if err := h.startNode(); err != nil {
		return nil, err
	}
	err := load.Each(h.Stored/Replicas/storedValue, func(i int) error {
		key, value := fmt.Sprint("stored", h.Index, "-", i), make([]byte, storedValue)
		err := h.set(key, value)
		for tries := 0; err != nil && tries < 5; tries++ { // all rounds fill at once, which overloads a small machine
			err = h.set(key, value)
		}
		return err
	})
	if err != nil || !h.Sessions || h.Index > 0 {
		return nil, err
	}
	return nil, load.Each(sessions, func(i int) error { return h.logIn(load.Key(i)) })
}

func (h *host) startNode() error {
	cfg := cluster.Config{
		Name: fmt.Sprint("n", h.Index), Bind: addressOf(h.Index) + ":7946", Fence: h.Fence,
		Secret: fmt.Sprintf("%x", sha256.Sum256([]byte("only this benchmark is on its network"))),
	}
	if h.Index > 0 {
		cfg.Join = []string{addressOf(0) + ":7946"}
	}
	node, err := cluster.Start(h.ctx, cfg)
	if err != nil {
		return err
	}
	h.close = func() { _ = node.Close() }
	values, err := cluster.NewCache(node, "values", cluster.Options[[]byte]{})
	if err != nil {
		return err
	}
	h.set = func(key string, value []byte) error { return values.Set(h.ctx, key, value) }
	h.store, err = scsstore.New(node, scsstore.Options{})
	if err != nil {
		return err
	}
	err = product.BackedUp(h.ctx, node, Replicas)
	if !h.Unsettled {
		time.Sleep(product.SettleFor)
	}
	return err
}

// startRedis starts the server or a client. A write gets the deadline that ours has.
func (h *host) startRedis() error {
	if h.Index == redisHost {
		server, err := product.ServeRedisAt(addressOf(redisHost), redisPort)
		if err == nil {
			h.usage, h.close = server.Usage, server.Close
		}
		return err
	}
	client := redis.NewClient(&redis.Options{Addr: fmt.Sprint(addressOf(redisHost), ":", redisPort), ContextTimeoutEnabled: true})
	h.close = func() { _ = client.Close() }
	h.set = func(key string, value []byte) error {
		ctx, cancel := context.WithTimeout(context.Background(), cluster.DefaultRequestTimeout)
		defer cancel()
		return client.Set(ctx, key, value, 0).Err()
	}
	return nil
}

func (h *host) call(l Load) (o Outcome, _ error) {
	var running sync.WaitGroup
	if h.Sessions {
		reads := Schedule{Rate: readsPerSecond, For: l.For, CountFrom: l.CountFrom}
		running.Go(func() { o.Reads = reads.run(h.readSession) })
	}
	if h.Index < l.Writers {
		running.Go(func() { o.Writes = h.write(l) })
	}
	end := time.Now().Add(l.For)
	time.Sleep(l.CountFrom)
	before, errBefore := h.usage()
	time.Sleep(time.Until(end))
	after, errAfter := h.usage()
	running.Wait()
	last, err := h.usage()
	o.CPU, o.PeakRSS = after.CPU-before.CPU, last.PeakRSS
	return o, errors.Join(errBefore, errAfter, err)
}

func (h *host) write(l Load) Calls {
	firstKey := (h.Index + 1) << 24
	if l.Logins {
		return l.run(func(i int) error { return h.logIn(load.Key(firstKey + i)) })
	}
	const fewestKeys = 200
	keys, value := load.Keys(firstKey, max(writtenBytes/l.Size, fewestKeys)), make([]byte, l.Size)
	defer keepBusy(l.Busy)()
	calls := l.run(func(i int) error { return h.set(keys[(h.written+i)%len(keys)], value) })
	h.written += calls.Done
	return calls
}

func (h *host) logIn(token string) error {
	return h.store.CommitCtx(h.ctx, token, load.Value(token), time.Now().Add(time.Hour))
}

func (h *host) readSession(i int) error {
	token := load.Key(i % sessions)
	value, found, err := h.store.FindCtx(h.ctx, token)
	if err != nil {
		return err
	}
	if !found {
		return product.ErrMissing
	}
	return load.Check(token, value)
}

// keepBusy leaves the process one processor, on which so many goroutines compute until stop is called.
func keepBusy(goroutines int) (stop func()) {
	ctx, stop := context.WithCancel(context.Background())
	for range goroutines {
		runtime.GOMAXPROCS(1)
		go func() { // ends with stop
			for ctx.Err() == nil {
				continue
			}
		}()
	}
	return stop
}
