package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/golang/groupcache"

	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/groupcachepeers"
)

const (
	images     = 120
	queryTakes = 100 * time.Millisecond
	loginEvery = 20 * time.Millisecond
)

// The products.
const (
	plainGroupcache = "groupcache"
	sharedCache     = "peercache"
	adapter         = "adapter"
)

type settings struct {
	Product  string
	Size     int
	Replicas int
}

// counts are since the last question for them.
type counts struct{ Loads, FailedReads, FailedLogins int64 }

type replica struct {
	settings
	node  *cluster.Node
	pool  *groupcache.HTTPPool
	get   func(ctx context.Context, key string) ([]byte, error)
	login func(ctx context.Context, key string) error // nil without a node

	loads, failedReads, failedLogins atomic.Int64
}

func serveReplica() (map[string]proc.Handler, func()) {
	r := new(replica)
	return map[string]proc.Handler{
		"start": proc.Handle(r.start), "meet": proc.Handle(r.meet), "visit": proc.Handle(r.visit), "counts": proc.Handle(r.takeCounts),
	}, nil
}

// serveBusyLoop takes a processor until its process ends.
func serveBusyLoop() (map[string]proc.Handler, func()) {
	go func() {
		for turns := new(atomic.Int64); ; {
			turns.Add(1)
		}
	}()
	return nil, nil
}

type joining struct {
	settings
	Name string
	Join []string
}

// start returns the replica's address.
func (r *replica) start(j joining) (addr string, err error) {
	r.settings = j.settings
	if r.Product == plainGroupcache {
		return r.startPool()
	}
	r.node, err = cluster.Start(context.Background(), cluster.Config{Name: j.Name, Join: j.Join, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return "", err
	}
	logins, err := cluster.NewCache(r.node, "logins", cluster.Options[[]byte]{})
	if err != nil {
		return "", err
	}
	r.login = func(ctx context.Context, key string) error { return logins.Set(ctx, j.Name+key, make([]byte, 400)) }
	if r.Product == adapter {
		groupcachepeers.Register(r.node)
		r.openGroup()
		return r.node.GossipAddr(), nil
	}
	c, err := cluster.NewLoadingCache(r.node, "images", cluster.Options[[]byte]{})
	r.get = func(ctx context.Context, key string) ([]byte, error) {
		return c.GetOrLoad(ctx, key, func(context.Context) ([]byte, error) { return r.query(key), nil })
	}
	return r.node.GossipAddr(), err
}

// startPool keeps an idle connection for each image, which is in groupcache's favour.
func (r *replica) startPool() (string, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	self := "http://" + ln.Addr().String()
	transport := &http.Transport{MaxIdleConnsPerHost: images, DisableCompression: true}
	r.pool = groupcache.NewHTTPPool(self)
	r.pool.Transport = func(context.Context) http.RoundTripper { return transport }
	r.openGroup()
	go func() { _ = http.Serve(ln, nil) }() // ends with the process
	return self, nil
}

func (r *replica) openGroup() {
	getter := func(_ context.Context, key string, dest groupcache.Sink) error { return dest.SetBytes(r.query(key)) }
	group := groupcache.NewGroup("images", cluster.DefaultMemory, groupcache.GetterFunc(getter))
	r.get = func(ctx context.Context, key string) (image []byte, err error) {
		err = group.Get(ctx, key, groupcache.AllocatingByteSliceSink(&image))
		return image, err
	}
}

// meet returns when the replica knows all others. The parent limits that time.
func (r *replica) meet(all []string) (any, error) {
	if r.node == nil {
		r.pool.Set(all...)
	}
	for r.node != nil && !r.isWhole(r.node.Stats()) {
		time.Sleep(50 * time.Millisecond)
	}
	return nil, proc.RestartProfile()
}

func (r *replica) isWhole(s cluster.Stats) bool {
	return s.Members == r.Replicas && s.SlotsBackedUp == s.SlotsOwned && !s.InMinority
}

func (r *replica) query(key string) []byte {
	r.loads.Add(1)
	time.Sleep(queryTakes)
	image := make([]byte, r.Size)
	copy(image, key)
	return image
}

// visit reads all images at once, and returns how long that took. Users log in meanwhile.
func (r *replica) visit(any) (time.Duration, error) {
	ctx, stop := context.WithCancel(context.Background())
	var reads, logins sync.WaitGroup
	defer logins.Wait()
	defer stop()
	if r.login != nil {
		logins.Go(func() { r.logInUntil(ctx) })
	}
	begun := time.Now()
	for i := range images {
		reads.Go(func() {
			key := fmt.Sprintf("image%03d", i)
			if image, err := r.get(ctx, key); len(image) != r.Size || !bytes.HasPrefix(image, []byte(key)) {
				countFailure(&r.failedReads, err)
			}
		})
	}
	reads.Wait()
	return time.Since(begun), nil
}

func (r *replica) logInUntil(ctx context.Context) {
	var logins sync.WaitGroup
	defer logins.Wait()
	for i := 0; ctx.Err() == nil; i++ {
		logins.Go(func() {
			if err := r.login(context.Background(), fmt.Sprint("/", i)); err != nil {
				countFailure(&r.failedLogins, err)
			}
		})
		time.Sleep(loginEvery)
	}
}

func countFailure(count *atomic.Int64, err error) {
	if count.Add(1) == 1 {
		log.Print("the first failure: ", err)
	}
}

func (r *replica) takeCounts(any) (counts, error) {
	return counts{r.loads.Swap(0), r.failedReads.Swap(0), r.failedLogins.Swap(0)}, nil
}
