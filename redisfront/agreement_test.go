//go:build long

package redisfront

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/redis/layout"
)

const loginPattern = "sess:*=logins,keep-deleted=1m"

// restart replaces a server by one with these patterns. Its node and all entries stay.
func (f *front) restart(texts ...string) *front {
	f.t.Helper()
	if err := f.Shutdown(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	return serve(f.t, f.node, patterns(f.t, texts...))
}

// until waits for a reply that begins with want. It returns all replies before that one.
func (c *client) until(want string, command ...string) (before []string) {
	c.t.Helper()
	await(c.t, fmt.Sprint(command, " gets ", want), func() bool {
		before = append(before, c.do(command...))
		return strings.HasPrefix(before[len(before)-1], want)
	})
	return before[:len(before)-1]
}

// misses waits for the end of a conflict. The key must have no value then.
func (c *client) misses(key string) {
	c.t.Helper()
	await(c.t, "the conflict is over", func() bool { return !strings.HasPrefix(c.do("GET", key), "-CONFLICT") })
	c.expect(key, c.do("GET", key), "nil")
}

func TestPatternThatOneNodeLacksFailsItsCommands(t *testing.T) {
	t.Parallel()
	nodes := startNodes(t, 3) // the third has no listener
	a, b := serve(t, nodes[0], patterns(t, "c:*=c")), serve(t, nodes[1], patterns(t, "c:*=c"))
	a.dial().talk("SET sess:1 alice => +OK \n SET other v => +OK \n SET c:1 v => +OK")
	b = b.restart("c:*=c", loginPattern)
	b.dial().talk("DEL sess:1 => -CONFLICT …")
	a.dial().until("-CONFLICT", "GET", "sess:1")
	for _, f := range []*front{a, b} {
		for _, run := range []func(*client, string){(*client).talk, (*client).pipe} {
			run(f.dial(), `
				GET sess:1           => -CONFLICT …
				GET other            => v
				SET sess:2 bob       => -CONFLICT …
				GET c:1              => v
				MGET other sess:1    => -CONFLICT …
				RENAME other sess:3  => -CONFLICT …
				EVAL return(1) 1 sess:1 => -CONFLICT …
				MULTI                => +OK
				DEL sess:1           => +QUEUED
				GET other            => +QUEUED
				EXEC                 => [-CONFLICT … v]
				KEYS sess:1*         => -CONFLICT …
				KEYS oth*            => [other]
				DBSIZE               => -CONFLICT …
				FLUSHDB              => -CONFLICT …
				PEERCACHE.INVALIDATE c:* t => +OK
				SELECT 1             => +OK
				GET sess:1           => nil
				FLUSHALL             => -CONFLICT …`)
		}
		if f.Stats().Errors["conflict"] < 20 {
			t.Errorf("the errors are counted as %v", f.Stats().Errors)
		}
	}
	b.dial().talk("PEERCACHE.CLEAR sess:* => -CONFLICT … \n PEERCACHE.INVALIDATE sess:* t => -CONFLICT …")
	if _, err := ClusterPatterns(t.Context(), nodes[2]); err == nil || !strings.Contains(err.Error(), `has the pattern "sess:*=logins"`) {
		t.Errorf("ClusterPatterns returns %v", err)
	}
	b = b.restart("c:*=c") // a change that is taken back loses nothing
	b.dial().until("alice", "GET", "sess:1")
	a.dial().until("alice", "GET", "sess:1")
}

func TestChangedPatternsServeNoDeletedValue(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ first, second []string }{
		"added and removed":   {nil, []string{loginPattern}},
		"removed and added":   {[]string{loginPattern}, nil},
		"within another":      {[]string{"s*=s"}, []string{"s*=s", "sess:*=logins"}},
		"cache renamed":       {[]string{"sess:*=x"}, []string{"sess:*=y"}},
		"with all other keys": {[]string{"stay*=stay"}, []string{"stay*=stay", "*=all"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := startNodes(t, 2)
			a, b := serve(t, nodes[0], patterns(t, c.first...)), serve(t, nodes[1], patterns(t, c.first...))
			a.dial().talk("SET sess:1 alice => +OK \n SET stays v => +OK")
			b, a = b.restart(c.second...), a.restart(c.second...)
			a.dial().misses("sess:1")
			b.dial().until(":0", "DEL", "sess:1")
			a, b = a.restart(c.first...), b.restart(c.first...)
			for _, f := range []*front{a, b} {
				f.dial().misses("sess:1")
				f.dial().talk("GET stays => v")
			}
		})
	}
}

func TestNewPatternKeepsWhatGoCodeHasStored(t *testing.T) {
	t.Parallel()
	f := startOne(t, Options{})
	if err := f.cache("logins").Set(t.Context(), "1", []byte("alice")); err != nil {
		t.Fatal(err)
	}
	f.restart(loginPattern).dial().until("alice", "GET", "sess:1")
}

func TestChangeOfPatternsIsLogged(t *testing.T) {
	t.Parallel()
	f := startOne(t, patterns(t, "c:*=c", "old:*=old"))
	if err := f.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder // the handler has a lock, and Close ends all writers
	o := patterns(t, "c:*=c", loginPattern)
	o.Logger = slog.New(slog.NewTextHandler(&log, nil))
	f = serve(t, f.node, o)
	f.dial().misses("sess:1")
	_ = f.Close()
	want := `level=WARN msg="redisfront: the patterns have changed, so the keys that now have another cache have lost their values" ` +
		`added="[\"sess:*=logins\"]" removed="[\"old:*=old\"]"`
	if strings.Count(log.String(), want) != 1 {
		t.Errorf("the log is %s", &log)
	}
}

func TestOtherOptionsOnlyWarn(t *testing.T) {
	t.Parallel()
	log := logged(t, patterns(t, loginPattern), func(a *front) {
		b := serve(t, a.node, patterns(t, "sess:*=logins,ttl=1h"))
		a.agreement.ask()
		a.dial().talk("SET sess:1 alice => +OK")
		b.dial().talk("GET sess:1 => alice")
	})
	if !strings.Contains(log, `level=WARN msg="redisfront: the nodes have different options`) {
		t.Errorf("the log is %s", log)
	}
}

func TestLostRecordOfPatternsIsWrittenAgain(t *testing.T) {
	t.Parallel()
	f := startOne(t, patterns(t, loginPattern))
	if err := f.cache(layout.Cache).Delete(t.Context(), layout.Key); err != nil {
		t.Fatal(err)
	}
	await(t, "the record is back", func() bool {
		got, err := ClusterPatterns(t.Context(), f.node)
		return err == nil && len(got) == 1
	})
}

func TestClientLearnsThePatternsAndIsHeldToThem(t *testing.T) {
	t.Parallel()
	member := startNodes(t, 1)[0]
	node, err := cluster.Start(t.Context(), cluster.Config{Client: true, Join: []string{member.GossipAddr()}, RequestTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	if _, err := ClusterPatterns(t.Context(), node); !errors.Is(err, cluster.ErrNotFound) {
		t.Errorf("without a listener the error is %v", err)
	}
	a := serve(t, member, patterns(t, loginPattern+",tags=user.id", "\xff\"*=odd,db=2,ttl=1h,reserve=0", "v:*=vendure-session-cache,tags=none"))
	learned, err := ClusterPatterns(t.Context(), node)
	if err != nil || !slices.Equal(layoutOf(learned), layoutOf(a.patterns)) {
		t.Fatalf("the client has learned %+v, %v", learned, err)
	}
	b := serve(t, node, Options{Patterns: learned})
	b.dial().talk(`SET sess:1 {"user":{"id":7}} => +OK`)
	a.dial().talk("EXISTS sess:1 => :1 \n PEERCACHE.INVALIDATE sess:* 7 => +OK \n EXISTS sess:1 => :0")
	b.restart().dial().talk("GET sess:1 => -CONFLICT …")
	a.dial().until("-CONFLICT", "GET", "sess:1")
}

func TestRecordOfPatternsLeavesAllReservesToTheApplication(t *testing.T) {
	t.Parallel()
	for _, before := range []int{0, cache.MaxReserves} {
		node := startNodes(t, 1)[0]
		for i := range cache.MaxReserves + 1 {
			if i == before {
				serve(t, node, Options{}).dial().talk("SET k v => +OK")
			}
			_, err := cluster.NewCache(node, fmt.Sprint("c", i), cluster.Options[[]byte]{NeverEvict: true})
			if (err == nil) != (i < cache.MaxReserves) {
				t.Errorf("with a server after %d caches, cache %d gets %v", before, i+1, err)
			}
		}
	}
}
