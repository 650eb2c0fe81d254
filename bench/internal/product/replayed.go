package product

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/bytedance/sonic"
	groupcache "github.com/groupcache/groupcache-go/v3"
	"github.com/groupcache/groupcache-go/v3/transport"
	"github.com/groupcache/groupcache-go/v3/transport/peer"
	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/replay"
	"github.com/peercache/peercache/cluster"
)

// Names of products that only replay traces.
const (
	RedisLFU = "Redis, allkeys-lfu"
	ExactLRU = "one exact LRU"
)

// Replayer is a product that replays a trace. Its replicas run in this process, and talk over loopback.
type Replayer struct {
	Name string
	// Run starts the product with an empty cache, replays the workload, and stops the product.
	Run func(ctx context.Context, w replay.Workload, seed uint64) (replay.Result, error)
}

// Replayers returns the products, ours first.
func Replayers() []Replayer {
	return []Replayer{{Peercache, replayPeercache}, {RedisLFU, replayRedis}, {GroupcacheGo, replayGroupcache}, {ExactLRU, replayLRU}}
}

func replayLRU(ctx context.Context, w replay.Workload, seed uint64) (replay.Result, error) {
	db := w.NewDatabase()
	c, err := w.NewLRU(db)
	if err != nil {
		return replay.Result{}, err
	}
	return w.Run(ctx, c, db, seed)
}

func replayPeercache(ctx context.Context, w replay.Workload, seed uint64) (replay.Result, error) {
	var nodes []*cluster.Node
	var cfg cluster.Config
	w.SizeNode(&cfg)
	for i := range replay.Replicas {
		cfg.Name = fmt.Sprint("n", i+1)
		n, err := cluster.Start(ctx, cfg)
		if err != nil {
			return replay.Result{}, err
		}
		defer func() { _ = n.Close() }()
		nodes = append(nodes, n)
		cfg.Join = []string{nodes[0].GossipAddr()}
	}
	for _, n := range nodes {
		if err := BackedUp(ctx, n, len(nodes)); err != nil {
			return replay.Result{}, err
		}
	}
	select {
	case <-time.After(SettleFor):
	case <-ctx.Done():
		return replay.Result{}, context.Cause(ctx)
	}
	db := w.NewDatabase()
	c, err := replay.NewPeercache(nodes, db)
	if err != nil {
		return replay.Result{}, err
	}
	return w.Run(ctx, c, db, seed)
}

func replayRedis(ctx context.Context, w replay.Workload, seed uint64) (replay.Result, error) {
	server, err := StartRedis(ctx, 1)
	if err != nil {
		return replay.Result{}, err
	}
	defer server.Stop()
	if err := limitRedis(ctx, server.Client, w.Budget()); err != nil {
		return replay.Result{}, err
	}
	db := w.NewDatabase()
	var hits uint64
	get := func(ctx context.Context, _ int, key string) (page replay.Page, err error) {
		data, err := server.Client.Get(ctx, key).Bytes()
		if err == nil {
			hits++
			return decodePage(data)
		}
		if !errors.Is(err, redis.Nil) {
			return page, err
		}
		page = db.Query(key)
		data, err = sonic.Marshal(page)
		if err != nil {
			return page, err
		}
		return page, server.Client.Set(ctx, key, data, 0).Err()
	}
	return w.Run(ctx, replay.Cache{Get: get, RemoteHits: func() uint64 { return hits }}, db, seed)
}

// limitRedis gives a server the budget on top of what it takes while it is empty.
func limitRedis(ctx context.Context, c *redis.Client, budget int64) error {
	info := c.InfoMap(ctx, "memory")
	if err := info.Err(); err != nil {
		return err
	}
	empty, err := strconv.ParseInt(info.Item("Memory", "used_memory"), 10, 64)
	if err != nil {
		return fmt.Errorf("used_memory of Redis: %w", err)
	}
	return errors.Join(
		c.ConfigSet(ctx, "maxmemory-policy", "allkeys-lfu").Err(),
		c.ConfigSet(ctx, "maxmemory", fmt.Sprint(empty+budget)).Err())
}

// countingTransport counts the requests of one caller.
type countingTransport struct {
	*http.Transport
	requests uint64
}

func (t *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.requests++
	return t.Transport.RoundTrip(r)
}

func replayGroupcache(ctx context.Context, w replay.Workload, seed uint64) (replay.Result, error) {
	db := w.NewDatabase()
	loader := groupcache.GetterFunc(func(_ context.Context, key string, dest transport.Sink) error {
		data, err := sonic.Marshal(db.Query(key))
		if err != nil {
			return err
		}
		return dest.SetBytes(data, time.Time{})
	})
	quiet := slog.New(slog.DiscardHandler)
	network := &countingTransport{Transport: tuned(1)}
	var daemons []*groupcache.Daemon
	var groups []groupcache.Group
	for range replay.Replicas {
		d, err := groupcache.ListenAndServe(ctx, "127.0.0.1:0", groupcache.Options{
			Logger:    quiet,
			Transport: transport.NewHttpTransport(transport.HttpTransportOptions{Client: &http.Client{Transport: network}, Logger: quiet}),
		})
		if err != nil {
			return replay.Result{}, err
		}
		defer func() { _ = d.Shutdown(ctx) }()
		group, err := d.NewGroup(groupName, w.Budget()/replay.Replicas, loader)
		if err != nil {
			return replay.Result{}, err
		}
		daemons = append(daemons, d)
		groups = append(groups, group)
	}
	for _, d := range daemons {
		var peers []peer.Info
		for _, other := range daemons {
			peers = append(peers, peer.Info{Address: other.ListenAddress(), IsSelf: other == d})
		}
		if err := d.SetPeers(ctx, peers); err != nil {
			return replay.Result{}, err
		}
	}
	var remoteHits uint64
	get := func(ctx context.Context, replica int, key string) (replay.Page, error) {
		requests, queries := network.requests, db.Queries()
		var data []byte
		if err := groups[replica].Get(ctx, key, transport.AllocatingByteSliceSink(&data)); err != nil {
			return replay.Page{}, err
		}
		if network.requests > requests && db.Queries() == queries {
			remoteHits++
		}
		return decodePage(data)
	}
	return w.Run(ctx, replay.Cache{Get: get, RemoteHits: func() uint64 { return remoteHits }}, db, seed)
}

// decodePage gives the rivals a fast decoder, because encoding/json would take most of their time.
func decodePage(data []byte) (page replay.Page, err error) {
	err = sonic.Unmarshal(data, &page)
	return page, err
}
