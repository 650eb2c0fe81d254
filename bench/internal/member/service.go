package member

import (
	"context"
	"math/rand/v2"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/bench/internal/service"
)

// newService opens a replica, caches all names, and logs this process's share of the users in.
func newService(ctx context.Context, p *product.Part, w Work) (*work, error) {
	replica, err := openService(ctx, p)
	if err != nil {
		return nil, err
	}
	err = load.Each(w.Keys, func(i int) error {
		_, err := replica.Name(ctx, int64(i+1))
		return err
	})
	if err != nil {
		return nil, err
	}
	logIn := func(i int) error { return replica.LogIn(load.Key(i), int64(i+1)) }
	return &work{pages: replica.Handler()}, w.eachOfShare(logIn)
}

// openService leaves the connections to Redis open until the process ends.
func openService(ctx context.Context, p *product.Part) (*service.Replica, error) {
	if p.Node != nil {
		return service.OnPeercache(ctx, p.Node, loadName)
	}
	return service.OnRedis(p.Store, redis.NewClient(&redis.Options{Addr: p.RedisAddr}), loadName), nil
}

// loadName stands in for the query. Names are cached for an hour, so it runs only before the rounds.
func loadName(_ context.Context, id int64) (string, error) { return userOf(load.Key(int(id - 1))), nil }

// evenDraws draws all users equally often. By Zipf's law, the limiter would refuse the busiest ones.
func evenDraws(users, count int) []uint32 {
	rnd := rand.New(rand.NewPCG(1, 2))
	draws := make([]uint32, count)
	for i := range draws {
		draws[i] = uint32(rnd.IntN(users))
	}
	return draws
}
