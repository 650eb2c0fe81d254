package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"time"
)

// loader is how an application gets the values that no node has.
type loader struct {
	// load calls done once for each of turns, with its index, before it returns.
	load    func(ctx context.Context, turns []*turn, done func(i int, r loaded))
	recall  time.Duration // how long to remember that there is no value
	timeout time.Duration
	running chan struct{} // limits how many run at the same time

	// marks says of some keys whether they are being changed (turn_marked.go). It is nil without Options.ChangeTimeout.
	marks func(ctx context.Context, hashes ...uint64) []error

	batchSize    int                                   // how many values one run may refresh
	newContext   func(context.Context) context.Context // Options.LoadContext
	holdsRequest bool                                  // it is the function of one call, and may use that request's variables
}

// loaded is what a loader has for one key.
type loaded struct {
	found
	tags  []uint64
	err   error
	unfit error // why the cache cannot take the value

	lacksTags bool // the owner has not said which tags the value must keep
}

const maxLoaders = 1024

// lifetime is the time to live of a value that was loaded now. Values that were loaded together
// should not end together.
func (c *Cache[V]) lifetime(key string, v V) time.Duration {
	ttl := min(c.o.TTL, maxTTL)
	if ttl >= 10 {
		ttl -= rand.N(ttl / 10)
	}
	return c.lifeOf(key, v, ttl)
}

var errNoReturn = errors.New("cluster: the function ended its goroutine instead of returning")

// call calls a function of the application. A panic becomes an error without its text, which may
// have the key. The log gets the stack.
func (n *Node) call(name string, f func() error) (err error) {
	done := make(chan struct{})
	go func() { // a goroutine of its own, which f may end
		defer close(done)
		err = errNoReturn
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("cluster: %s panicked with a %T", name, p)
				n.log.Error("cluster: a function of the application has panicked", "function", name, "type", fmt.Sprintf("%T", p), "stack", string(debug.Stack()))
			}
		}()
		err = f()
	}()
	<-done
	return err
}

// newLoader makes a loader from the functions of the application, of which one may be nil.
func (c *Cache[V]) newLoader(one func(context.Context, string) (V, error), many func(context.Context, []string) (map[string]V, error)) *loader {
	l := &loader{recall: min(c.o.NegativeTTL, maxTTL), timeout: c.o.LoadTimeout, running: c.running}
	l.newContext = c.o.LoadContext
	if c.marks != nil {
		l.marks = c.marks.read
	}
	l.batchSize = 1
	if many != nil {
		l.batchSize = maxClaimed
	}
	l.load = func(ctx context.Context, turns []*turn, done func(int, loaded)) {
		name, get := "Load", func(key string) (v V, err error) {
			if err = ctx.Err(); err != nil { // it has waited too long for its turn
				return v, err
			}
			return one(ctx, key)
		}
		if many != nil && (one == nil || len(turns) > 1) {
			name, get = "a Codec, Tags or TTLOf", c.loadMany(ctx, turns, many)
		}
		each(len(turns), func(i int) { done(i, c.fill(ctx, turns[i], name, get)) })
	}
	return l
}

// loadMany loads the values for turns with one call. It returns a function that has them.
func (c *Cache[V]) loadMany(ctx context.Context, turns []*turn, many func(context.Context, []string) (map[string]V, error)) func(string) (V, error) {
	keys := make([]string, len(turns))
	for i, t := range turns {
		keys[i] = t.key
	}
	var values map[string]V
	err := c.n.call("LoadMany", func() (err error) {
		if err = ctx.Err(); err != nil {
			return err
		}
		values, err = many(ctx, keys)
		return err
	})
	return func(key string) (V, error) {
		v, ok := values[key]
		if err == nil && !ok {
			return v, ErrNotFound
		}
		return v, err
	}
}

// fill returns the result of a turn. It calls functions of the application, which may panic.
func (c *Cache[V]) fill(ctx context.Context, t *turn, name string, get func(key string) (V, error)) (r loaded) {
	r.err = c.n.call(name, func() error {
		v, err := get(t.key)
		if err == nil {
			r.unfit = c.encodeLoaded(ctx, t, v, &r)
		}
		return err
	})
	return r
}

// encodeLoaded puts a loader's value into r, and returns an error if the cache cannot take it. The
// callers get the value as later readers decode it. If that is impossible, they get v itself.
func (c *Cache[V]) encodeLoaded(ctx context.Context, t *turn, v V, r *loaded) (err error) {
	now := c.n.clock.Uptime()
	if ttl := c.lifetime(t.key, v); ttl > 0 {
		r.Expires = now + ttl
	}
	r.Decoded = v
	if r.Value, err = c.codec.Append([]byte{}, v); err != nil {
		return err
	}
	decoded, err := c.codec.Decode(r.Value)
	if err != nil {
		return err
	}
	r.Decoded = decoded
	r.Value = c.markLoaded(t, r.Value)
	named, err := c.tagsToKeep(ctx, t, v)
	r.lacksTags = err != nil
	if r.tags, err = c.tagsOf(t.namespace, t.key, v, named); err != nil {
		return err
	}
	return c.n.checkValue(len(r.Value))
}
