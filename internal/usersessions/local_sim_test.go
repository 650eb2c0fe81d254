//go:build long

package usersessions_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/fiberstore"
	"github.com/peercache/peercache/gorillastore"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/session"
	"github.com/peercache/peercache/tests/tools/harness"
)

func digest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}

// A localLogin logs in with a local token on a node. It returns the token, and the key in the cache.
type localLogin func(s *site, node *cluster.Node) (token, key string)

func gorillaLogin(local bool) localLogin {
	return func(s *site, node *cluster.Node) (string, string) {
		store, err := gorillastore.New(node, cacheName, []byte("a key"))
		s.must(err)
		store.LocalTokens = local
		r := httptest.NewRequest("GET", "/", nil)
		found, err := store.Get(r, "login")
		s.must(err)
		s.must(found.Save(r, httptest.NewRecorder()))
		return found.ID, found.ID
	}
}

func scsLogin(hashes bool) localLogin {
	return func(s *site, node *cluster.Node) (token, key string) {
		store, err := scsstore.New(node, scsstore.Options{Name: cacheName})
		s.must(err)
		m := &scs.SessionManager{Store: store, Codec: scs.GobCodec{}, Lifetime: time.Hour, HashTokenInStore: hashes}
		ctx, err := m.Load(context.Background(), "")
		s.must(err)
		m.Put(ctx, "cart", "tea")
		old, _, err := m.Commit(ctx)
		s.must(err)

		before := s.cache.Stats().Writes
		s.must(store.RenewLocalToken(ctx, m))
		if deletes := s.cache.Stats().Writes - before; deletes != 1 {
			s.t.Errorf("the login has sent %d deletions, want 1", deletes)
		}
		token, _, err = m.Commit(ctx)
		s.must(err)
		for token, want := range map[string]string{old: "", token: "tea"} {
			ctx, err := m.Load(context.Background(), token)
			if s.must(err); m.GetString(ctx, "cart") != want {
				s.t.Errorf("a token has the cart %q, want %q", m.GetString(ctx, "cart"), want)
			}
		}
		if hashes {
			return token, digest(token)
		}
		return token, token
	}
}

func fiberLogin(format fiberstore.KeyFormat, keyOf func(id string) string) localLogin {
	return func(s *site, node *cluster.Node) (string, string) {
		storage, err := fiberstore.New(node, fiberstore.Options{Name: cacheName})
		s.must(err)
		id := storage.LocalTokens(format)()
		return id, keyOf(id)
	}
}

var localLogins = map[string]localLogin{
	"gorilla":     gorillaLogin(true),
	"scs":         scsLogin(false),
	"scs, hashed": scsLogin(true),
	"fiber v2":    fiberLogin(fiberstore.KeyFormat{V2: true}, func(id string) string { return id }),
	"fiber v3":    fiberLogin(fiberstore.KeyFormat{}, func(id string) string { return "session:" + id }),
	"fiber v3.8": fiberLogin(fiberstore.KeyFormat{StorageKeyPrefix: "shop:", HashStorageKeys: true},
		func(id string) string { return "shop:session:" + digest(id) }),
	"session": func(s *site, node *cluster.Node) (string, string) {
		sessions, err := session.New(node, session.Options{Name: cacheName})
		s.must(err)
		token := sessions.LocalToken(func() string { return rand.Text() + rand.Text() })
		return token, token
	},
}

func TestSimLocalTokens(t *testing.T) {
	const logins = 30
	simulate(t, openSession, nil, func(s *site) {
		node, seen := s.nodes[1].Node, make(map[string]bool)
		owned := func(login localLogin, atLeast int) (count int) {
			for range logins {
				token, key := login(s, node)
				if seen[token] || len(token) < atLeast {
					t.Errorf("a token of %d characters is too short or not new", len(token))
				}
				seen[token] = true
				if node.Where(cacheName, key).Owner == node.Name() {
					count++
				}
			}
			return count
		}
		for name, login := range localLogins {
			if count := owned(login, 28); count != logins { // 28 digits of base32 have 128 bits and 12 to spare
				t.Errorf("%s: the replica owns %d of its %d sessions", name, count, logins)
			}
		}
		if owned(gorillaLogin(false), 26) == logins {
			t.Error("gorillastore draws local tokens by default")
		}
	})
}

// If the old session may be left, the login must fail, and the request keeps its token.
func TestSimRenewLocalTokenReturnsAFailedDeletion(t *testing.T) {
	simulate(t, openSession, nil, func(s *site) {
		store, err := scsstore.New(s.nodes[1].Node, scsstore.Options{})
		s.must(err)
		m := &scs.SessionManager{Store: store, Codec: scs.GobCodec{}, Lifetime: time.Hour}
		old := s.OwnedBy(s.nodes[2], "scs", 1)[0]
		b, err := m.Codec.Encode(time.Now().Add(time.Hour), nil)
		s.must(errors.Join(err, store.Commit(old, b, time.Now().Add(time.Hour))))
		ctx, err := m.Load(s.ctx, old)
		s.must(err)
		for _, n := range []*harness.SimNode{s.nodes[0], s.nodes[2]} { // so there is no failover
			n.Freeze()
			defer n.Thaw()
		}
		if err := store.RenewLocalToken(ctx, m); !errors.Is(err, cluster.ErrUnavailable) || m.Token(ctx) != old {
			t.Errorf("the error is %v, and the token has changed: %v", err, m.Token(ctx) != old)
		}
	})
}
