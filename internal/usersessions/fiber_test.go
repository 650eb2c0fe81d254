package usersessions_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/gob"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
)

// fiberContext has locals and headers, as the context of Fiber v3 has.
type fiberContext struct {
	context.Context
	token string
}

func (c *fiberContext) Get(string, ...string) string { return "" }

func (c *fiberContext) GetReqHeaders() map[string][]string {
	return map[string][]string{"X-Session": {c.token}}
}

func (c *fiberContext) Locals(key any, value ...any) any {
	c.Context = context.WithValue(c.Context, key, value[0])
	return value[0]
}

func openFiber3(node *cluster.Node) (store, error) {
	return openFiber(node, any("user"), any("cart"), func(ctx context.Context, token string) context.Context { return &fiberContext{ctx, token} })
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
			return &request{text(values[userKey]), text(values[cartKey]), func(user, cart string) (string, error) {
				var b bytes.Buffer
				if err := gob.NewEncoder(&b).Encode(map[K]any{userKey: user, cartKey: cart}); err != nil {
					return "", err
				}
				return token, s.SetWithContext(ctx, token, b.Bytes(), idle)
			}}, err
		},
		list: func(ctx context.Context, user, current string) (map[string]bool, error) {
			list, err := s.Sessions(ctx, user, current)
			return ids(list, err, func(s fiberstore.Session) (string, bool) { return s.ID, s.Current })
		},
	}, err
}
