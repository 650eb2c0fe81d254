package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

// wantValue reads a key, and returns when it expires.
func wantValue[V any](r *restored, c *cluster.Cache[V], key string, want V) time.Time {
	r.Helper()
	item, err := c.Read(r.Context(), key)
	if err != nil || !reflect.DeepEqual(item.Value, want) {
		r.Errorf("%q of %s is %+v, want %+v; error %v", key, c.Name(), item.Value, want, err)
	}
	return item.Expires
}

func wantMisses[V any](r *restored, c *cluster.Cache[V], keys ...string) {
	r.Helper()
	for _, key := range keys {
		if got, err := c.Get(r.Context(), key); !cluster.IsMiss(err) {
			r.Errorf("%q of %s is %+v, want a miss; error %v", key, c.Name(), got, err)
		}
	}
}

// wantTTL checks that an expiry is so long after the recording.
func (r *restored) wantTTL(of string, expires time.Time, ttl time.Duration) {
	r.Helper()
	const slack = 2 * time.Second // nodes pass a TTL on as a duration, and Redis rounds it
	if written := expires.Add(-ttl); written.Before(r.Began.Add(-slack)) || written.After(r.Stopped.Add(slack)) {
		r.Errorf("%s expires %v after the stop, want %v", of, expires.Sub(r.Stopped), ttl)
	}
}

func checkValues(r *restored) {
	c, err := openValues(r.node)
	must(r, err)
	for key, ttl := range map[string]time.Duration{"set": ttl, "updated": ttl, "touched": 2 * ttl} {
		r.wantTTL(key, wantValue(r, c.structs, key, valueOf(key)), ttl)
	}
	wantMisses(r, c.structs, "expired")
	for key, want := range rawValues {
		if got, err := c.raw.Get(r.Context(), key); err != nil || !bytes.Equal(got, want) {
			r.Errorf("the bytes of %q are %q, want %q; error %v", key, got, want, err)
		}
	}
	if expires := wantValue(r, c.texts, "text", "é"); !expires.IsZero() {
		r.Errorf("a value without a TTL expires at %v", expires)
	}
	if sum, err := cluster.Add(r.Context(), c.numbers, "sum", -1); err != nil || sum != -42 {
		r.Errorf("the sum is %d, want -42; error %v", sum, err)
	}
}

func checkRemovals(r *restored) {
	for _, keep := range keepDeleted {
		c, cleared, err := openRemovals(r.node, keep)
		must(r, err)
		wantMisses(r, c, "deleted", "invalidated")
		wantMisses(r, cleared, "cleared")
		wantValue(r, c, "tagged", "stays")
		var want error
		if keep > 0 {
			want = cluster.ErrDeleted
		}
		for removal, err := range map[string]error{
			"Delete":         c.Set(r.Context(), "deleted", "late"),
			"InvalidateTags": c.Set(r.Context(), "new", "late", cluster.Tags("invalid")),
		} {
			if !errors.Is(err, want) {
				r.Errorf("a write to %s after %s returns %v, want %v", c.Name(), removal, err, want)
			}
		}
		must(r, c.Set(r.Context(), "never removed", "new"))
		must(r, c.InvalidateTags(r.Context(), "other"))
		wantMisses(r, c, "tagged")
		wantValue(r, c, "untagged", "stays")
	}
}

// checkRows expects what writeRows has left, and no load.
func checkRows(open func(*cluster.Node) (*cluster.Cache[value], error)) func(*restored) {
	return func(r *restored) {
		c, err := open(r.node)
		must(r, err)
		load := func(context.Context) (value, error) { return valueOf("loaded again"), nil }
		if got, err := c.GetOrLoad(r.Context(), "row", load); err != nil || !reflect.DeepEqual(got, valueOf("row")) {
			r.Errorf("the row of %s is %+v; error %v", c.Name(), got, err)
		}
		if got, err := c.GetOrLoad(r.Context(), "missing", load); !cluster.IsMiss(err) {
			r.Errorf("the missing row of %s is %+v; error %v", c.Name(), got, err)
		}
	}
}

func checkChanges(r *restored) {
	var loads atomic.Int32
	c, err := openChanged(r.node, func() { loads.Add(1) })
	must(r, err)
	for key, want := range map[string]int32{"unchanged": 0, "committed": 1, "in doubt": 2} {
		for range 2 {
			if got, err := c.Get(r.Context(), key); err != nil || !reflect.DeepEqual(got, valueOf(key)) {
				r.Errorf("the row %q is %+v; error %v", key, got, err)
			}
		}
		if got := loads.Swap(0); got != want {
			r.Errorf("two reads of the row %q load it %d times, want %d", key, got, want)
		}
	}
}

func checkAllFields(r *restored) {
	c, err := openAccounts(r.node)
	must(r, err)
	wantValue(r, c, "ada", account{valueOf("ada"), "hash"})
}

func checkRedis(r *restored) {
	server, err := openRedis(r.node)
	must(r, err)
	defer server.Close()
	conn, err := redis.DialContext(r.Context(), "tcp", "", redis.DialContextFunc(server.Dial))
	must(r, err)
	defer conn.Close()

	left, err := redis.Int64(doRedis(conn, "PTTL string"))
	must(r, err)
	r.wantTTL("the Redis string", time.Now().Add(time.Duration(left)*time.Millisecond), ttl)
	for _, step := range [][2]string{
		{"GET string", "é"},
		{"GET escaped", likeACollection},
		{"INCR counter", "42"},
		{"INCRBYFLOAT float 1", "1.5"},
		{"HGETALL hash", "[f 1 g 7]"},
		{"SMEMBERS set", "[a b]"},
		{"ZRANGE sorted 0 -1 WITHSCORES", "[a -inf b 2.5 c 2.5]"},
		{"GET sess:ada", `{"user":"ada"}`},
		{"EXISTS deleted sess:bob sess:out", "0"},
		{"SET sess:out {}", "OK"}, // and stores nothing
		{"EXISTS sess:out", "0"},
		{"PEERCACHE.INVALIDATE sess:* ada", "OK"},
		{"EXISTS sess:ada", "0"},
		{"SELECT 1", "OK"},
		{"GET string", "other"},
	} {
		reply, err := doRedis(conn, step[0])
		got := fmt.Sprintf("%s", reply)
		if number, ok := reply.(int64); ok {
			got = fmt.Sprint(number)
		}
		if got != step[1] {
			r.Errorf("%s returns %q, want %q; error %v", step[0], got, step[1], err)
		}
	}
}

// checkSessions expects what writeSessions has left, and that the store still finds a session by its user.
func checkSessions(name string, open func(*cluster.Node) (sessionStore, error)) func(*restored) {
	return func(r *restored) {
		store, err := open(r.node)
		must(r, err)
		wantUser := func(cookieOf, want string) {
			if got, err := store.userOf(r.Context(), r.Cookies[name+" "+cookieOf]); err != nil || got != want {
				r.Errorf("%s: the cookie of %s logs in %q, want %q; error %v", name, cookieOf, got, want, err)
			}
		}
		wantUser("ada", "ada")
		wantUser("bob", "")
		wantUser("eve", "")
		must(r, store.EndSessions(r.Context(), "ada"))
		wantUser("ada", "")
		must(r, store.EndSessions(r.Context(), "eve")) // since v0.16.0, this decodes the recorded notice of the first call
	}
}

func checkFiberPlain(r *restored) {
	storage, err := fiberstore.NewPlain(r.node, fiberstore.PlainOptions{})
	must(r, err)
	if page, err := storage.GetWithContext(r.Context(), "page"); err != nil || string(page) != "html" {
		r.Errorf("Fiber's page is %q; error %v", page, err)
	}
	count, left, err := storage.IncrementWithContext(r.Context(), "count", 1, ttl)
	if err != nil || count != 42 {
		r.Errorf("Fiber's count is %d, want 42; error %v", count, err)
	}
	r.wantTTL("Fiber's count", time.Now().Add(left), ttl)
}

// No holder has survived the stop, and tokens never go back.
func checkLocks(r *restored) {
	locks, err := openLocks(r.node)
	must(r, err)
	for _, name := range []string{"unlocked", "held"} {
		held, err := locks.TryLock(r.Context(), name)
		must(r, err)
		if held.Token() <= r.LockToken {
			r.Errorf("the lock %q has the token %d after %d", name, held.Token(), r.LockToken)
		}
		must(r, held.Unlock(r.Context()))
	}
}

func checkLimits(r *restored) {
	limiter, err := openLimiter(r.node)
	must(r, err)
	if got, err := limiter.Allow(r.Context(), "ada"); err != nil || got.Remaining != limit-passedCalls-1 {
		r.Errorf("after %d of %d calls, the next gets %+v; error %v", passedCalls, limit, got, err)
	}
}

// checkJob schedules the recorded job beside a new one, which shows that a job that is due has had the time to run.
func checkJob(r *restored) {
	locks, err := openLocks(r.node)
	must(r, err)
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	var repeated, ranNew atomic.Bool
	must(r, locks.Every(ctx, "report", jobPeriod, func(_ context.Context, due time.Time) error {
		if due.Before(r.Began) {
			repeated.Store(true)
		}
		return nil
	}))
	must(r, locks.Every(ctx, "new", jobPeriod, func(context.Context, time.Time) error {
		ranNew.Store(true)
		return nil
	}))
	time.Sleep(time.Second)
	if repeated.Load() || !ranNew.Load() {
		r.Errorf("the recorded job has run again: %v; a new job has run: %v", repeated.Load(), ranNew.Load())
	}
}
