//go:build long

package usersessions_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/gob"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

// locals are the values of a fiberContext.
type locals = context.Context

// fiberContext has locals, headers and a second context, as the context of Fiber v3 has.
type fiberContext struct {
	locals
	token string
	user  context.Context
}

func newFiberContext(ctx context.Context, token string) context.Context {
	return &fiberContext{ctx, token, ctx}
}

func (c *fiberContext) Context() context.Context { return c.user }

func (c *fiberContext) SetContext(ctx context.Context) { c.user = ctx }

func (c *fiberContext) Get(string, ...string) string { return "" }

func (c *fiberContext) GetReqHeaders() map[string][]string {
	return map[string][]string{"X-Session": {c.token}}
}

func (c *fiberContext) Locals(key any, value ...any) any {
	c.locals = context.WithValue(c.locals, key, value[0])
	return value[0]
}

func openFiber3(node *cluster.Node) (store, error) {
	return openFiber(node, any("user"), any("cart"), newFiberContext)
}

func openFiber2(node *cluster.Node) (store, error) {
	return openFiber(node, "user", "cart", func(ctx context.Context, _ string) context.Context { return ctx })
}

// openFiber makes the calls of Fiber's sessions, whose keys have the type K.
func openFiber[K comparable](node *cluster.Node, userKey, cartKey K, wrap func(context.Context, string) context.Context) (store, error) {
	s, err := fiberstore.New(node, fiberstore.Options{Name: cacheName, User: func(values map[any]any) string { return text(values["user"]) }})
	return store{
		ender: s, logout: s.DeleteWithContext, waitEnd: s.WaitEnd,
		begin: func(ctx context.Context, token string) (*request, error) {
			ctx = wrap(ctx, token)
			var values map[K]any
			data, err := s.GetWithContext(ctx, token)
			if data == nil {
				token = rand.Text()
			} else {
				err = gob.NewDecoder(bytes.NewReader(data)).Decode(&values)
			}
			return &request{
				user: text(values[userKey]), cart: text(values[cartKey]), ctx: ctx,
				save: func(user, cart string) (string, error) {
					var b bytes.Buffer
					if err := gob.NewEncoder(&b).Encode(map[K]any{userKey: user, cartKey: cart}); err != nil {
						return "", err
					}
					return token, s.SetWithContext(ctx, token, b.Bytes(), idle)
				},
				renew: func() error {
					old := token
					token = rand.Text()
					return s.DeleteWithContext(ctx, old)
				},
				use: func(other context.Context) { ctx = other },
			}, err
		},
		list: func(ctx context.Context, user, current string) (map[string]bool, error) {
			list, err := s.Sessions(ctx, user, current)
			return ids(list, err, func(s fiberstore.Session) (string, bool) { return s.ID, s.Current })
		},
	}, err
}
