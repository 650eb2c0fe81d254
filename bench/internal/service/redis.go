package service

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/go-redis/redis_rate/v10"
	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/scsstore"
)

// OnRedis opens the service with scs's store for Redis, redis_rate, and Redis as the cache. It has no hourly job.
func OnRedis(store scs.Store, client *redis.Client, load NameFunc) *Replica {
	sessions := scs.New()
	sessions.Codec = scsstore.GobCodec{}
	sessions.Store = store
	return &Replica{sessions: sessions, limit: limitWith(redis_rate.NewLimiter(client)), Name: redisNames{client, load}.get}
}

// limitWith returns a middleware that sends the same headers as that of package ratelimit.
func limitWith(limiter *redis_rate.Limiter) func(http.Handler) http.Handler {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			result, err := limiter.Allow(r.Context(), tenantOf(r), redis_rate.PerMinute(perMinute))
			if err != nil {
				http.Error(w, err.Error(), http.StatusServiceUnavailable)
				return
			}
			w.Header().Set("X-Ratelimit-Limit", strconv.Itoa(perMinute))
			w.Header().Set("X-Ratelimit-Remaining", strconv.Itoa(result.Remaining))
			w.Header().Set("X-Ratelimit-Reset", strconv.FormatInt(time.Now().Add(result.ResetAfter).Unix(), 10))
			if result.Allowed == 0 {
				http.Error(w, "too many requests", http.StatusTooManyRequests)
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// redisNames keeps names for as long as a local cache does.
type redisNames struct {
	client *redis.Client
	load   NameFunc
}

func (c redisNames) get(ctx context.Context, id int64) (string, error) {
	key := "name:" + strconv.FormatInt(id, 10)
	name, err := c.client.Get(ctx, key).Result()
	if !errors.Is(err, redis.Nil) {
		return name, err
	}
	name, err = c.load(ctx, id)
	if err != nil {
		return "", err
	}
	return name, c.client.Set(ctx, key, name, local.DefaultTTL).Err()
}
