package compat

import (
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/scsstore"
)

func connectAsInTheManual(t *testing.T, node *cluster.Node) *redis.Client {
	front, err := redisfront.New(node, redisfront.Options{
		Logger:   slog.Default(),
		Patterns: []redisfront.Pattern{{Match: "sess:*", Cache: "logins", Reserve: 0.5}},
	})
	client := redis.NewClient(&redis.Options{Dialer: front.Dial, ReadTimeout: -1})
	check(t, err)
	t.Cleanup(func() {
		_ = client.Close()
		_ = front.Close()
	})
	return client
}

// The root module cannot compile these lines, because it lacks go-redis.
func TestManualHasTheseLines(t *testing.T) {
	own, err := os.ReadFile("dial_move_test.go")
	check(t, err)
	flat := func(code []byte) string { return strings.Join(strings.Fields(string(code)), " ") }
	for _, page := range []string{"../../README.md", "../../docs/moving.md"} {
		text, err := os.ReadFile(page)
		check(t, err)
		block := regexp.MustCompile("```go\n([^`]*redis\\.NewClient[^`]*)```").FindSubmatch(text)
		if block == nil || !strings.Contains(flat(own), flat(block[1])) {
			t.Errorf("%s lacks the lines of connectAsInTheManual", page)
		}
	}
}

func TestManualsPatternLosesNoRenewedSession(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	c := connectAsInTheManual(t, clustertest.Start(t, 2)[0])
	for i := range 40 {
		key := fmt.Sprint("sess:", i)
		do(t, c, "DEL", key)
		do(t, c, "SET", key, "ada")
		check(t, c.Get(t.Context(), key).Err())
	}
}

// The replicas of a Go service have no port for Redis clients.
func TestImportIntoAGoService(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old := startRedis(t)
	do(t, database(t, old, 0), "MSET", "sess:a", "ada", "sess:j", `{"User":"bob"}`, "scs:session:token", "gob")
	importInto := func(t *testing.T, node *cluster.Node) {
		runTool(t, 0, []string{"import", "-join", node.GossipAddr(), "redis://" + old}, " 3  copied")
	}

	t.Run("that keeps its client", func(t *testing.T) {
		node := clustertest.Start(t, 1)[0]
		c := connectAsInTheManual(t, node)
		importInto(t, node)
		if got, err := c.Get(t.Context(), "sess:a").Result(); got != "ada" {
			t.Errorf("the session is %q, %v", got, err)
		}
	})
	t.Run("that replaces it", func(t *testing.T) {
		node := clustertest.Start(t, 1)[0]
		front, err := redisfront.New(node, redisfront.Options{Patterns: []redisfront.Pattern{
			{Match: "sess:*", Cache: "logins"}, {Match: "scs:session:*", Cache: "scs"},
		}})
		check(t, err)
		store, err := scsstore.New(node, scsstore.Options{})
		check(t, err)
		logins, err := cluster.NewCache(node, "logins", cluster.Options[struct{ User string }]{})
		check(t, err)
		importInto(t, node)
		check(t, front.Close())
		if got, err := logins.Get(t.Context(), "j"); got.User != "bob" {
			t.Errorf("the JSON session is %v, %v", got, err)
		}
		if got, _, err := store.FindCtx(t.Context(), "token"); string(got) != "gob" {
			t.Errorf("the session of scs is %q, %v", got, err)
		}
	})
}
