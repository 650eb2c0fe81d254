package compat

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/alexedwards/scs/redisstore"
	"github.com/alexedwards/scs/v2"
	redigo "github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

func newManager(t *testing.T, addr string) *scs.SessionManager {
	pool := &redigo.Pool{MaxIdle: 1, Dial: func() (redigo.Conn, error) {
		return redigo.DialURL(url(addr), redigo.DialReadTimeout(patience))
	}}
	t.Cleanup(func() { _ = pool.Close() })
	m := scs.New()
	m.Store, m.Lifetime = redisstore.New(pool), time.Hour
	return m
}

// load begins a request, as the middleware of scs does.
func load(t *testing.T, m *scs.SessionManager, token string) context.Context {
	t.Helper()
	ctx, err := m.Load(t.Context(), token)
	check(t, err)
	return ctx
}

func login(t *testing.T, m *scs.SessionManager, user string) string {
	t.Helper()
	ctx := load(t, m, "")
	m.Put(ctx, "user", user)
	token, _, err := m.Commit(ctx)
	check(t, err)
	return token
}

func expectUser(t *testing.T, m *scs.SessionManager, token, want string) {
	t.Helper()
	if got := m.GetString(load(t, m, token), "user"); got != want {
		t.Errorf("the user is %q, want %q", got, want)
	}
}

func TestSCS(t *testing.T) {
	t.Parallel()
	p := startPair(t)
	a, b := newManager(t, p.a), newManager(t, p.b)
	alice := login(t, a, "alice")
	login(t, a, "bob")
	expectUser(t, b, alice, "alice")
	expectLifetime(t, newClient(t, p.b), "scs:session:"+alice, time.Hour)

	var users []string
	check(t, b.Iterate(t.Context(), func(ctx context.Context) error {
		users = append(users, b.GetString(ctx, "user"))
		return nil
	}))
	if slices.Sort(users); !slices.Equal(users, []string{"alice", "bob"}) {
		t.Errorf("Iterate found %q, want alice and bob", users)
	}

	check(t, b.Destroy(load(t, b, alice)))
	expectUser(t, a, alice, "")
}

// A slow request reads a session on one instance, and saves it after a logout on the other.
func TestSCSLogoutHolds(t *testing.T) {
	t.Parallel()
	lateSave := func(p pair, want string) {
		a, b := newManager(t, p.a), newManager(t, p.b)
		token := login(t, a, "alice")
		slow := load(t, a, token)
		check(t, b.Destroy(load(t, b, token)))
		a.Put(slow, "cart", "book")
		_, _, err := a.Commit(slow)
		check(t, err)
		expectUser(t, a, token, want)
		expectUser(t, b, token, want)
	}
	lateSave(startPair(t), "alice") // without the pattern the session comes back
	onlyPeercache(t)
	lateSave(startPair(t, "-redis-cache", "scs:session:*=scs,keep-deleted=10m"), "")
}

// A Go application joins the cluster, and shares its sessions with a shop that uses ioredis.
func TestVendureSessionInGo(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	needNode(t)
	p := startPair(t, "-redis-cache", "vendure-session-cache:*="+session.DefaultName+",keep-deleted=10m")
	node, err := cluster.Start(t.Context(), cluster.Config{
		Join: []string{p.gossip}, RequestTimeout: 30 * time.Second, Logger: slog.New(slog.DiscardHandler),
	})
	check(t, err)
	defer node.Close()
	sessions, err := session.New(node, session.Options{KeepDeleted: 10 * time.Minute})
	check(t, err)
	ioredis := func(want string, args ...string) {
		t.Helper()
		p.expect(t, want, append([]string{"node", "node/vendure-session.js"}, args...)...)
	}
	document := func(token string) string {
		return fmt.Sprintf(`{"cacheExpiry":4102444800.5,"id":1,"token":%q,"expires":"2100-01-01T00:00:00.000Z",`+
			`"user":{"id":7,"identifier":"alice","verified":true,"channelPermissions":[]}}`, token)
	}

	ioredis("OK", "set", "first", document("first"))
	s, _, err := sessions.Lookup(t.Context(), "first")
	check(t, err)
	if s.User == nil || s.User.Identifier != "alice" || s.Expires.Year() != 2100 {
		t.Fatalf("Go reads %+v", s)
	}

	s.Token = "second"
	check(t, sessions.Store(t.Context(), s))
	ioredis(document("second"), "get", "second")
	ioredis("1", "delete", "second")
	if err := sessions.Store(t.Context(), s); !errors.Is(err, cluster.ErrDeleted) {
		t.Errorf("a late Store after the shop's logout: %v, want ErrDeleted", err)
	}

	check(t, sessions.DeleteUser(t.Context(), "7"))
	ioredis("null", "get", "first")
}
