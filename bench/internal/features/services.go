package features

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/ratelimit"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
)

const sessionsPath = "/v1/sessions"

// libraries are what a replica opens on its node.
type libraries struct {
	values, loaded *cluster.Cache[[]byte]
	structs        *cluster.Cache[profile]
	visits         *cluster.Cache[visit]
	articles       *cluster.Cache[article]
	counters       *cluster.Cache[int64]
	local          *local.Cache[string, []byte]
	locks          *lock.Locker
	bus            *pubsub.Bus
	tight, wide    *ratelimit.Limiter
	scs            *scsstore.Store
	gorilla        *gorillastore.Store
	fiber          *fiberstore.Storage
	vendure        *session.Cluster
}

func (l *libraries) open(n *cluster.Node) error {
	const reserve = 0.1 // the defaults of several stores would exceed the node's memory
	user := scsstore.UserFunc(func(values map[string]any) string { name, _ := values["user"].(string); return name })
	var errs [14]error
	l.values, errs[0] = cluster.NewCache(n, "values", cluster.Options[[]byte]{TTL: ttl})
	l.loaded, errs[1] = cluster.NewLoadingCache(n, "loaded", cluster.Options[[]byte]{})
	l.structs, errs[2] = cluster.NewCache(n, "structs", cluster.Options[profile]{TTL: ttl})
	l.counters, errs[3] = cluster.NewCache(n, "counters", cluster.Options[int64]{})
	l.local, errs[4] = local.New(n, "local", local.Options[string, []byte]{Size: 10_000, TTL: ttl})
	l.locks, errs[5] = lock.New(n, lock.Options{})
	l.scs, errs[6] = scsstore.New(n, scsstore.Options{Reserve: reserve, User: user})
	l.fiber, errs[7] = fiberstore.New(n, fiberstore.Options{Reserve: reserve})
	l.vendure, errs[8] = session.New(n, session.Options{Reserve: reserve})
	l.gorilla, errs[9] = gorillastore.New(n, "gorilla", make([]byte, 32))
	l.tight, errs[10] = ratelimit.New(n, "tight", ratelimit.Options{Limit: tightLimit, Per: time.Hour})
	l.wide, errs[11] = ratelimit.New(n, "wide", ratelimit.Options{Limit: wideLimit, Per: time.Hour})
	l.visits, errs[12] = cluster.NewCache(n, "visits", cluster.Options[visit]{TTL: ttl})
	l.articles, errs[13] = cluster.NewCache(n, "articles", cluster.Options[article]{TTL: ttl})
	l.bus = pubsub.Open(n)
	return errors.Join(errs[:]...)
}

// clear spares the session stores, which would refuse every session for a while afterwards.
func (l *libraries) clear(ctx context.Context) error {
	return errors.Join(l.values.Clear(ctx), l.loaded.Clear(ctx), l.structs.Clear(ctx), l.visits.Clear(ctx), l.articles.Clear(ctx),
		l.counters.Clear(ctx), l.local.Clear(ctx))
}

var services = []Feature{
	{Name: "Local hit", Size: 240, Unit: Stored, onlyReads: true, native: steps{call: localGet}},
	{Name: "Local Change+reload", Size: 2, Unit: Keys, native: steps{call: then(
		func(c *call) error { return c.node.Change(c.ctx, commit, c.local.ForKeys(c.batch()...)) },
		eachKey(localGet))}},
	{
		Name: "TryLock+Unlock", Size: 240, Unit: Stored,
		native: steps{call: func(c *call) error {
			held, err := c.locks.TryLock(c.ctx, c.key)
			if errors.Is(err, lock.ErrHeld) {
				return nil
			}
			if err != nil {
				return err
			}
			return held.Unlock(c.ctx)
		}},
		commands: steps{call: func(c *call) error {
			taken, err := c.redis.SetNX(c.ctx, c.key, c.index, 15*time.Second).Result()
			if !taken {
				return err
			}
			return unlockScript.Run(c.ctx, c.redis, []string{c.key}, c.index).Err()
		}},
	},
	{
		Name: "Publish to three", Size: 400, Unit: Bytes, open: subscribe,
		native: steps{call: func(c *call) error {
			receivers, err := c.bus.Publish(c.ctx, string(Go)+c.keys[0], string(c.value))
			return expect(receivers, Replicas, err)
		}},
		commands: steps{call: func(c *call) error {
			receivers, err := c.redis.Publish(c.ctx, string(c.way)+c.keys[0], c.value).Result()
			return expect(int(receivers), Replicas, err)
		}},
	},
	{
		Name: "Subscribe+close", Size: 10, Unit: Keys,
		native: steps{call: func(c *call) error {
			sub, err := c.bus.Subscribe(c.ctx, c.batch()...)
			if err == nil {
				sub.Close()
			}
			return err
		}},
		commands: steps{call: func(c *call) error {
			sub := c.redis.Subscribe(c.ctx, c.batch()...)
			confirm := eachKey(func(c *call) error { return errOf(sub.Receive(c.ctx)) })
			return errors.Join(confirm(c), sub.Close())
		}},
	},
	{
		Name: "scs load+save", Size: 400, Unit: Bytes,
		native: scsSteps,
		recipe: scsSteps,
	},
	{
		Name: "Fiber load+save", Size: 400, Unit: Bytes,
		native: fiberSteps(
			func(ctx context.Context, c *call) ([]byte, error) { return c.fiber.GetWithContext(ctx, c.key) },
			func(ctx context.Context, c *call, encoded []byte) error {
				return c.fiber.SetWithContext(ctx, c.key, encoded, ttl)
			}),
		recipe: fiberSteps(
			func(_ context.Context, c *call) ([]byte, error) { return c.redis.Get(c.ctx, c.key).Bytes() },
			func(_ context.Context, c *call, encoded []byte) error {
				return c.redis.Set(c.ctx, c.key, encoded, ttl).Err()
			}),
	},
	{
		Name: "gorilla login", Size: 400, Unit: Bytes,
		native: steps{call: func(c *call) error {
			request := &http.Request{Header: http.Header{}}
			s, err := c.gorilla.New(request, "id")
			if err != nil {
				return err
			}
			s.Values["cart"] = c.value
			return c.gorilla.Save(request, httptest.NewRecorder(), s)
		}},
	},
	{
		Name: "Logins+EndSessions", Size: 3, Unit: Keys,
		native: steps{call: func(c *call) error {
			user := c.tag() + strconv.FormatInt(time.Now().UnixNano(), 36) // an ended session cannot be stored again
			encoded, err := scs.GobCodec{}.Encode(time.Now().Add(ttl), map[string]any{"user": user})
			login := eachKey(func(c *call) error { return c.scs.CommitCtx(c.ctx, user+c.key, encoded, time.Now().Add(ttl)) })
			return errors.Join(err, login(c), c.scs.EndSessions(c.ctx, user))
		}},
	},
	{
		Name: "Vendure save+load", Size: 10, Unit: Members,
		native: steps{call: then(
			func(c *call) error { return c.vendure.Store(c.ctx, c.shopSession()) },
			func(c *call) error { return errOf(c.vendure.Get(c.ctx, c.key)) })},
		web: steps{call: then(
			func(c *call) error {
				text, err := c.shopSession().MarshalJSON()
				return errors.Join(err, errOf(c.request(http.MethodPut, sessionsPath, text)))
			},
			func(c *call) error { return errOf(c.request(http.MethodGet, sessionsPath+"/"+c.key, nil)) })},
		recipe: steps{call: then(
			func(c *call) error {
				text, err := c.shopSession().MarshalJSON()
				return errors.Join(err, c.redis.Set(c.ctx, c.key, text, ttl).Err())
			},
			func(c *call) error { return c.redis.Get(c.ctx, c.key).Err() })},
	},
}

var unlockScript = redis.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`)

func localGet(c *call) error {
	value, err := c.local.GetOrLoad(c.ctx, c.key, func(context.Context) ([]byte, error) { return c.value, nil })
	return expect(len(value), len(c.value), err)
}

// subscribe gives each way a channel, and reads its messages until the call's context ends.
func subscribe(c *call) error {
	native, err := c.bus.Subscribe(c.ctx, string(Go)+c.keys[0])
	if err != nil {
		return err
	}
	go func() {
		for range native.Messages() {
		}
	}()
	for way, client := range c.clients {
		sub := client.Subscribe(c.ctx, string(way)+c.keys[0])
		context.AfterFunc(c.ctx, func() { _ = sub.Close() })
		if _, err := sub.Receive(c.ctx); err != nil {
			return err
		}
		go func() {
			for errOf(sub.Receive(c.ctx)) == nil {
			}
		}()
	}
	return nil
}

func (c *call) shopSession() session.CachedSession {
	id, end := session.NumberID(int64(c.first)), time.Now().Add(ttl)
	return session.CachedSession{
		ID: id, Token: c.key, Expires: end, CacheExpiry: float64(end.Unix()),
		User: &session.CachedSessionUser{ID: id, ChannelPermissions: []session.ChannelPermissions{{ID: id, Permissions: c.members}}},
	}
}
