package compat

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bsm/redislock"
	"github.com/go-redis/cache/v9"
	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

// newClient returns a client that hides no failure behind a retry.
func newClient(t *testing.T, addr string) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, Password: password, MaxRetries: -1, DialTimeout: patience, ReadTimeout: patience})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// expectLifetime checks a key's time to live. The test may have taken some minutes of it.
func expectLifetime(t *testing.T, c *redis.Client, key string, given time.Duration) {
	t.Helper()
	left, err := c.PTTL(t.Context(), key).Result()
	if err != nil || left > given || left < given-10*time.Minute {
		t.Errorf("%v are left of %v, %v", left, given, err)
	}
}

func TestGoRedisCache(t *testing.T) {
	t.Parallel()
	p, ctx := startPair(t), t.Context()
	client := newClient(t, p.b)
	a, b := cache.New(&cache.Options{Redis: newClient(t, p.a)}), cache.New(&cache.Options{Redis: client})
	expect := func(c *cache.Cache, key, want string, wantErr error) {
		t.Helper()
		var got string
		if err := c.Get(ctx, key, &got); got != want || !errors.Is(err, wantErr) {
			t.Errorf("%s is %q, %v; want %q, %v", key, got, err, want, wantErr)
		}
	}

	check(t, a.Set(&cache.Item{Key: "item", Value: "absent", SetXX: true}))
	expect(b, "item", "", cache.ErrCacheMiss)
	check(t, a.Set(&cache.Item{Key: "item", Value: "first", TTL: time.Hour, SetNX: true}))
	check(t, b.Set(&cache.Item{Key: "item", Value: "second", SetNX: true}))
	expect(b, "item", "first", nil)
	check(t, a.Set(&cache.Item{Key: "item", Value: "third", TTL: 2 * time.Hour, SetXX: true}))
	expect(b, "item", "third", nil)
	expectLifetime(t, client, "item", 2*time.Hour)
	check(t, b.Delete(ctx, "item"))
	expect(a, "item", "", cache.ErrCacheMiss)

	loads := 0
	for _, c := range []*cache.Cache{a, b} {
		var got string
		check(t, c.Once(&cache.Item{Key: "page", Value: &got, Do: func(*cache.Item) (any, error) { loads++; return "text", nil }}))
		if got != "text" || loads != 1 {
			t.Errorf("Once gave %q after %d loads, want text after 1", got, loads)
		}
	}

	check(t, a.Set(&cache.Item{Key: "brief", Value: "x", TTL: time.Second}))
	waitFor(t, "the key to expire", func() bool { return errors.Is(b.Get(ctx, "brief", nil), cache.ErrCacheMiss) })
}

// A locker waits for one lock, and returns the function that releases it.
type locker func(context.Context, *redis.Client) (release func() error, err error)

// contend lets workers on both nodes count with GET and SET while they hold the lock.
func contend(t *testing.T, p pair, lock locker) {
	const workers, rounds = 6, 15
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var holders atomic.Int32
	round := func(c *redis.Client) error {
		release, err := lock(ctx, c)
		if err != nil {
			return err
		}
		if holders.Add(1) != 1 {
			t.Error("two workers hold the lock")
		}
		n, err := c.Get(ctx, "sum").Int()
		err = errors.Join(err, c.Set(ctx, "sum", n+1, 0).Err())
		holders.Add(-1)
		return errors.Join(err, release())
	}
	clients := []*redis.Client{newClient(t, p.a), newClient(t, p.b)}
	check(t, clients[0].Set(ctx, "sum", 0, 0).Err())
	var wg sync.WaitGroup
	for i := range workers {
		wg.Go(func() {
			for range rounds {
				if err := round(clients[i%2]); err != nil {
					t.Error(err)
					cancel() // the lock may never be free again
					return
				}
			}
		})
	}
	wg.Wait()
	if n, err := clients[1].Get(ctx, "sum").Int(); n != workers*rounds {
		t.Fatalf("the sum is %d, %v; want %d", n, err, workers*rounds)
	}
}

// releaseTwice releases one lock through both nodes at once. Exactly one of them may report success.
func releaseTwice(t *testing.T, a, b func() bool) {
	t.Helper()
	other := make(chan bool)
	go func() { other <- a() }()
	if onB, onA := b(), <-other; onA == onB {
		t.Fatalf("both releases returned %v", onA)
	}
}

func TestRedsync(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	mutex := func(c *redis.Client, options ...redsync.Option) *redsync.Mutex {
		return redsync.New(goredis.NewPool(c)).NewMutex("lock", append(options, redsync.WithExpiry(time.Hour))...)
	}
	contend(t, p, func(ctx context.Context, c *redis.Client) (func() error, error) {
		m := mutex(c, redsync.WithTries(1<<30), redsync.WithRetryDelay(5*time.Millisecond))
		return func() error {
			if ok, err := m.Unlock(); !ok {
				return errors.Join(errors.New("not released"), err)
			}
			return nil
		}, m.LockContext(ctx)
	})

	a, b := newClient(t, p.a), newClient(t, p.b)
	for range 20 {
		held := mutex(a)
		check(t, held.TryLock())
		if ok, _ := mutex(b, redsync.WithValue("another")).Unlock(); ok {
			t.Fatal("another holder's value released the lock")
		}
		same := mutex(b, redsync.WithValue(held.Value()))
		if ok, err := same.Extend(); !ok {
			t.Fatalf("Extend: %v", err)
		}
		releaseTwice(t, func() bool { ok, _ := held.Unlock(); return ok }, func() bool { ok, _ := same.Unlock(); return ok })
	}
}

func TestRedislock(t *testing.T) {
	t.Parallel()
	p, ctx := startPair(t), t.Context()
	contend(t, p, func(ctx context.Context, c *redis.Client) (func() error, error) {
		l, err := redislock.Obtain(ctx, c, "lock", time.Hour, &redislock.Options{RetryStrategy: redislock.LinearBackoff(5 * time.Millisecond)})
		return func() error { return l.Release(ctx) }, err
	})

	a, b := newClient(t, p.a), newClient(t, p.b)
	for range 20 {
		held, err := redislock.Obtain(ctx, a, "lock", time.Hour, nil)
		check(t, err)
		if _, err := redislock.Obtain(ctx, b, "lock", time.Hour, nil); !errors.Is(err, redislock.ErrNotObtained) {
			t.Fatalf("a second Obtain: %v, want ErrNotObtained", err)
		}
		same, err := redislock.Obtain(ctx, b, "lock", time.Hour, &redislock.Options{Token: held.Token()})
		check(t, err)
		check(t, same.Refresh(ctx, 2*time.Hour, nil))
		if left, err := held.TTL(ctx); left <= time.Hour {
			t.Fatalf("after Refresh %v are left, %v; want more than an hour", left, err)
		}
		releaseTwice(t, func() bool { return held.Release(ctx) == nil }, func() bool { return same.Release(ctx) == nil })
	}

	_, err := redislock.Obtain(ctx, a, "lock", 50*time.Millisecond, nil)
	check(t, err)
	waitFor(t, "the lock of a holder that died", func() bool {
		_, err := redislock.Obtain(ctx, b, "lock", time.Hour, nil)
		return err == nil
	})
}
