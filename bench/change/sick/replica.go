package main

import (
	"context"
	"database/sql"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/peercache/peercache/bench/internal/proc"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

const readsPerSecond = 20 // of the sixth replica's cache, and of each writer's pool

type addresses struct {
	Database string
	Join     []string
}

type order struct {
	Way string
	For time.Duration
}

type callLog struct{ Writes, Queries []call }

// call has its times from when it was due, so a late start counts too.
type call struct {
	Begun, Took time.Duration
	Failed      bool
}

// replica is one process of the application. Its parent asks one question at a time.
type replica struct {
	db, writersDB *sql.DB
	node          *cluster.Node
	stock         *local.Cache[int, int]
	shared        *cluster.Cache[int]
	sharedKey     string // the sixth replica owns it
	deletes       sync.WaitGroup
	stopComputing func()
}

func serveReplica() (map[string]proc.Handler, func()) {
	p := &replica{stopComputing: func() {}}
	return map[string]proc.Handler{
		"start":   proc.Handle(p.start),
		"settle":  proc.Handle(p.settle),
		"compute": proc.Handle(p.compute),
		"write":   proc.Handle(p.write),
	}, nil
}

func (p *replica) start(at addresses) (gossip string, err error) {
	ctx := context.Background()
	if p.db, err = openPool(at.Database, poolSize); err != nil {
		return "", err
	}
	if p.writersDB, err = openPool(at.Database, writersPoolSize); err != nil {
		return "", err
	}
	name := strconv.Itoa(len(at.Join) + 1)
	p.node, err = cluster.Start(ctx, cluster.Config{Name: name, Bind: "127.0.0.1:0", Join: at.Join, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return "", err
	}
	if p.stock, err = local.New(p.node, "stock", local.Options[int, int]{Load: p.query}); err != nil {
		return "", err
	}
	loadRow := func(ctx context.Context, _ string) (int, error) { return p.query(ctx, row) }
	if p.shared, err = cluster.NewLoadingCache(p.node, "shared", cluster.Options[int]{Load: loadRow}); err != nil {
		return "", err
	}
	if len(at.Join) == writers {
		go func() { // ends with the process
			for range time.Tick(time.Second / readsPerSecond) {
				_, _ = p.stock.Get(ctx, row)
			}
		}()
	}
	return p.node.GossipAddr(), nil
}

func openPool(address string, size int) (*sql.DB, error) {
	db, err := sql.Open("pgx", address)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(size)
	db.SetMaxIdleConns(size)
	return db, nil
}

func (p *replica) query(ctx context.Context, id int) (sold int, err error) {
	err = p.db.QueryRowContext(ctx, "SELECT sold FROM stock WHERE id = $1", id).Scan(&sold)
	return sold, err
}

// settle returns when the cluster is whole, and the pool has all its connections. The parent limits that time.
func (p *replica) settle(any) (any, error) {
	ctx := context.Background()
	for !p.isSettled() || p.stock.Delete(ctx, row) != nil {
		time.Sleep(50 * time.Millisecond)
	}
	for i := 0; p.sharedKey == ""; i++ {
		if key := strconv.Itoa(i); p.node.Where("shared", key).Owner == strconv.Itoa(writers+1) {
			p.sharedKey = key
		}
	}
	for range poolSize {
		conn, err := p.db.Conn(ctx)
		if err != nil {
			return nil, err
		}
		defer conn.Close()
	}
	return nil, nil
}

func (p *replica) isSettled() bool {
	stats := p.node.Stats()
	return stats.Members == writers+1 && stats.SlotsBackedUp == stats.SlotsOwned
}

// compute lets so many goroutines compete with the node for one processor, until the next call.
func (p *replica) compute(goroutines int) (any, error) {
	p.stopComputing()
	runtime.SetDefaultGOMAXPROCS()
	ctx, stop := context.WithCancel(context.Background())
	p.stopComputing = stop
	for range goroutines {
		runtime.GOMAXPROCS(1)
		go func() { // ends with stopComputing
			for ctx.Err() == nil {
				rand.Uint64()
			}
		}()
	}
	return nil, nil
}

func (p *replica) write(o order) (calls callLog, err error) {
	w := ways[slices.IndexFunc(ways, func(w way) bool { return w.name == o.Way })]
	var querying sync.WaitGroup
	querying.Go(func() {
		calls.Queries = callAtRate(readsPerSecond, o.For, func(ctx context.Context) error {
			_, err := p.query(ctx, row+1)
			return err
		})
	})
	calls.Writes = callAtRate(writesPerSecond/writers, o.For, func(ctx context.Context) error { return w.write(p, ctx) })
	querying.Wait()
	p.deletes.Wait()
	return calls, nil
}

// callAtRate begins calls at a steady rate, however long the earlier ones take.
func callAtRate(perSecond int, lasts time.Duration, f func(context.Context) error) []call {
	every := time.Second / time.Duration(perSecond)
	calls := make([]call, lasts/every)
	var running sync.WaitGroup
	start := time.Now()
	for i := range calls {
		due := time.Duration(i)*every + rand.N(every)
		time.Sleep(due - time.Since(start))
		running.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), writeDeadline)
			defer cancel()
			err := f(ctx)
			calls[i] = call{Begun: due, Took: time.Since(start) - due, Failed: err != nil}
		})
	}
	running.Wait()
	return calls
}
