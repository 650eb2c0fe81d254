package features

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/redis/go-redis/v9"
)

// scsSteps load a session, and save a changed one. They call the manager, because only its contexts let scsstore match
// a save to its read.
var scsSteps = steps{
	fill: func(c *call) error {
		manager, end := c.managers[c.way], time.Now().Add(ttl)
		encoded, err := manager.Codec.Encode(end, map[string]any{"user": c.key, "cart": c.value})
		return errors.Join(err, manager.Store.Commit(c.key, encoded, end))
	},
	call: func(c *call) error {
		manager := c.managers[c.way]
		ctx, cancel := context.WithCancel(c.ctx) // as net/http does for each request
		defer cancel()
		ctx, err := manager.Load(ctx, c.key)
		if err != nil {
			return err
		}
		manager.Put(ctx, "view", time.Now().UnixNano())
		_, _, err = manager.Commit(ctx)
		return expect(len(manager.GetBytes(ctx, "cart")), len(c.value), err)
	},
}

func newManager(store scs.Store) *scs.SessionManager {
	manager := scs.New()
	manager.Store = store
	return manager
}

// redisStore is a store of scs on the same client as the other recipes.
type redisStore struct{ client *redis.Client }

func (s redisStore) Find(token string) ([]byte, bool, error) {
	encoded, err := s.client.Get(context.Background(), token).Bytes()
	if errors.Is(err, redis.Nil) {
		return nil, false, nil
	}
	return encoded, err == nil, err
}

func (s redisStore) Commit(token string, encoded []byte, end time.Time) error {
	return s.client.Set(context.Background(), token, encoded, time.Until(end)).Err()
}

func (s redisStore) Delete(token string) error {
	return s.client.Del(context.Background(), token).Err()
}

// fiberSteps are scsSteps for a storage of Fiber, which gets the same context to load and to save.
func fiberSteps(load func(context.Context, *call) ([]byte, error), save func(context.Context, *call, []byte) error) steps {
	change := func(ctx context.Context, c *call) error {
		var encoded bytes.Buffer
		err := gob.NewEncoder(&encoded).Encode(map[any]any{"user": c.key, "cart": c.value, "view": c.number})
		return errors.Join(err, save(ctx, c, encoded.Bytes()))
	}
	return steps{
		fill: func(c *call) error { return change(c.ctx, c) },
		call: func(c *call) error {
			ctx := &fiberContext{c.ctx}
			stored, err := load(ctx, c)
			return errors.Join(expect(len(stored) > len(c.value), true, err), change(ctx, c))
		},
	}
}

// fiberContext has the locals of Fiber's context, in which fiberstore keeps what a request has read.
type fiberContext struct{ context.Context }

func (f *fiberContext) Locals(key any, value ...any) any {
	if len(value) > 0 {
		f.Context = context.WithValue(f.Context, key, value[0])
	}
	return f.Value(key)
}
