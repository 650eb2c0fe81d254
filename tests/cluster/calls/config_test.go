//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestConfigMistakes(t *testing.T) {
	secret := testsecret.New()
	for _, c := range []struct {
		name string
		cfg  cluster.Config
		want []string // what the error has to say
	}{
		{"name too long", cluster.Config{Name: strings.Repeat("n", 200)}, []string{"Name", "200", "128"}},
		{"name with a slash", cluster.Config{Name: "a/b"}, []string{"Name", `"a/b"`, "'/'"}},
		{"name with a space", cluster.Config{Name: "a b"}, []string{"Name", `"a b"`, "spaces"}},
		{"bind without a port", cluster.Config{Bind: "127.0.0.1"}, []string{"Bind", `"127.0.0.1"`, "host:port"}},
		{"bind with a bad port", cluster.Config{Bind: "127.0.0.1:99999"}, []string{"Bind", "99999"}},
		{"peer without a port", cluster.Config{Peer: "127.0.0.1"}, []string{"Peer", "host:port"}},
		{"advertise a name", cluster.Config{Advertise: "host.example"}, []string{"Advertise", "host.example", "IP address"}},
		{"public without a secret", cluster.Config{Bind: "0.0.0.0:0"}, []string{`Bind "0.0.0.0:0"`, "Secret", "loopback"}},
		{"any host without a secret", cluster.Config{Bind: ":27949"}, []string{`Bind ":27949"`, "Secret", "loopback"}},
		{"public peer without a secret", cluster.Config{Peer: "0.0.0.0:0"}, []string{`Peer "0.0.0.0:0"`, "Secret"}},
		{"public advertise without a secret", cluster.Config{Advertise: "10.1.2.3"}, []string{`Advertise "10.1.2.3"`, "Secret"}},
		{"short secret", cluster.Config{Secret: "short"}, []string{"Secret", "openssl rand -base64 32"}},
		{"short old secret", cluster.Config{Secret: secret, OldSecrets: []string{"x"}}, []string{"OldSecrets[0]", "openssl rand -base64 32"}},
		{"old secrets alone", cluster.Config{OldSecrets: []string{secret}}, []string{"OldSecrets", "Secret"}},
		{"zone", cluster.Config{Zone: "a\nb"}, []string{"Zone", `"a\nb"`, "128 bytes"}},
		{"cluster", cluster.Config{Cluster: "a\nb"}, []string{"Cluster", `"a\nb"`, "64 bytes"}},
		{"backups", cluster.Config{Backups: 5}, []string{"Backups", "5", "limit is 4"}},
		{"negative memory", cluster.Config{Memory: -1}, []string{"Memory", "-1"}},
		{"little memory", cluster.Config{Memory: 1000}, []string{"Memory", "1000"}},
		{"negative value size", cluster.Config{MaxValue: -1}, []string{"MaxValue", "-1"}},
		{"large value size", cluster.Config{MaxValue: 1 << 30}, []string{"MaxValue", "1073741824", "16777216"}},
		{"failover without a unit", cluster.Config{Failover: 2500}, []string{"Failover", "2.5µs", "1s", "15s"}},
		{"long failover", cluster.Config{Failover: time.Minute}, []string{"Failover", "1m0s", "15s"}},
		{"negative fence", cluster.Config{Fence: -1}, []string{"Fence", "-1", "1024"}},
		{"high fence", cluster.Config{Fence: 1025}, []string{"Fence", "1025", "1024"}},
		{"negative members", cluster.Config{MinMembers: -1}, []string{"MinMembers", "-1"}},
		{"long near time", cluster.Config{NearTTL: time.Minute}, []string{"NearTTL", "1m0s", "30s"}},
		{"negative timeout", cluster.Config{RequestTimeout: -1}, []string{"RequestTimeout", "-1"}},
		{"negative join wait", cluster.Config{JoinWait: -1}, []string{"JoinWait"}},
		{"join with a bad port", cluster.Config{Join: []string{"10.0.0.1:http!"}}, []string{"Join", "10.0.0.1:http!"}},
		{"join a URL", cluster.Config{Join: []string{"http://10.0.0.1:7946"}}, []string{"Join", `"http://10.0.0.1:7946"`, "want host or host:port"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			n, err := cluster.Start(context.Background(), c.cfg)
			if err == nil {
				_ = n.Close()
				t.Fatal("it started")
			}
			if !strings.HasPrefix(err.Error(), "cluster: ") {
				t.Errorf("error does not say whose it is: %v", err)
			}
			if len(c.cfg.Join) > 0 && strings.Contains(err.Error(), "Bind") {
				t.Errorf("error blames Bind: %v", err)
			}
			for _, w := range c.want {
				if !strings.Contains(err.Error(), w) {
					t.Errorf("error does not say %q: %v", w, err)
				}
			}
		})
	}
}

func TestPortInUse(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	taken := ln.Addr().String()
	for _, cfg := range []cluster.Config{{Bind: taken}, {Peer: taken}} {
		n, err := cluster.Start(context.Background(), cfg)
		if err == nil {
			_ = n.Close()
			t.Fatalf("%+v started", cfg)
		}
		if !strings.Contains(err.Error(), taken) || !strings.Contains(err.Error(), "in use") || strings.Count(err.Error(), "Bind") > 1 {
			t.Errorf("unclear error: %v", err)
		}
	}
}

func TestCallLimits(t *testing.T) {
	ctx := context.Background()
	n := harness.StartNode(t, "solo", nil, func(c *cluster.Config) { c.MaxValue = 1000 })
	c := harness.OpenBytes(t, n, "c")
	long := strings.Repeat("k", cluster.MaxKey+1)
	for _, x := range []struct {
		name string
		do   func() error
		is   error
		want string
	}{
		{"empty key", func() error { _, err := c.Get(ctx, ""); return err }, nil, "empty"},
		{"long key in Get", func() error { _, err := c.Get(ctx, long); return err }, cluster.ErrTooLarge, "key of 4097 bytes is over the limit of 4096"},
		{"long key in Set", func() error { return c.Set(ctx, long, nil) }, cluster.ErrTooLarge, "4097"},
		{"long key in Delete", func() error { return c.Delete(ctx, "ok", long) }, cluster.ErrTooLarge, "4097"},
		{"long key in GetMany", func() error { _, err := c.GetMany(ctx, []string{long}); return err }, cluster.ErrTooLarge, "4097"},
		{"long value", func() error { return c.Set(ctx, "k", make([]byte, 1001)) }, cluster.ErrTooLarge, "value of 1001 bytes is over the limit of 1000"},
		{"no time to live", func() error { return c.Set(ctx, "k", nil, cluster.TTL(0)) }, nil, "above zero"},
		{"negative time to live", func() error { return c.Set(ctx, "k", nil, cluster.TTL(-time.Second)) }, nil, "-1s"},
		{"cache without a name", func() error { _, err := cluster.NewCache(n, "", cluster.Options[int]{}); return err }, nil, "empty"},
		{"cache with a long name", func() error {
			_, err := cluster.NewCache(n, strings.Repeat("n", 256), cluster.Options[int]{})
			return err
		}, cluster.ErrTooLarge, "256 bytes is over the limit of 255"},
		{"negative TTL", func() error { _, err := cluster.NewCache(n, "x", cluster.Options[int]{TTL: -1}); return err }, nil, "TTL"},
		{"no node", func() error { _, err := cluster.NewCache(nil, "x", cluster.Options[int]{}); return err }, nil, "node"},
	} {
		err := x.do()
		if err == nil || !strings.Contains(err.Error(), x.want) || x.is != nil && !errors.Is(err, x.is) {
			t.Errorf("%s: %v", x.name, err)
		}
	}
	key := strings.Repeat("k", cluster.MaxKey)
	if err := c.Set(ctx, key, make([]byte, 1000)); err != nil {
		t.Errorf("what is just within the limits: %v", err)
	}
	if v, err := c.Get(ctx, key); err != nil || len(v) != 1000 {
		t.Errorf("%d bytes, %v", len(v), err)
	}
	odd := string([]byte{0, 0xff, '/', '\n', 0xc3})
	if err := c.Set(ctx, odd, []byte{}); err != nil {
		t.Error(err)
	}
	if v, err := c.Get(ctx, odd); err != nil || len(v) != 0 {
		t.Errorf("an empty value under an odd key: %q, %v", v, err)
	}
}

func TestDeadlines(t *testing.T) { harness.Virtual(t, testDeadlines) }

func testDeadlines(t *harness.Bubble) {
	nodes := harness.StartNodes(t, 2, nil)
	c := harness.OpenBytes(t, nodes[0], "c")
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	past, cancelPast := context.WithDeadline(context.Background(), time.Now().Add(-time.Second))
	defer cancelPast()
	for name, ctx := range map[string]context.Context{"cancelled": ctx, "past": past} {
		_, get := c.Get(ctx, "k")
		_, many := c.GetMany(ctx, []string{"k"})
		for call, err := range map[string]error{"get": get, "many": many, "set": c.Set(ctx, "k", nil)} {
			if !errors.Is(err, cluster.ErrUnavailable) || !errors.Is(err, ctx.Err()) {
				t.Errorf("%s: %s: %v", name, call, err)
			}
		}
	}
}

// A call returns within its timeout, even if it has many keys or the owner does not answer. If
// there is a loader, only the context ends it.
func TestManyKeysTakeOneTimeout(t *testing.T) { harness.Virtual(t, testManyKeysTakeOneTimeout) }

func testManyKeysTakeOneTimeout(t *harness.Bubble) {
	const timeout = 300 * time.Millisecond
	nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.RequestTimeout = timeout })
	c := harness.OpenBytes(t, nodes[0], "c")
	loads := harness.Open(t, nodes[0], "loads", cluster.Options[string]{Load: func(ctx context.Context, _ string) (string, error) {
		<-ctx.Done()
		return "", ctx.Err()
	}})
	var keys []string
	for i := range 1000 {
		keys = append(keys, fmt.Sprint("k", i))
	}
	far := harness.Elsewhere(nodes[0], "c")
	t.Procs["n2"].Freeze()
	defer t.Procs["n2"].Thaw()
	ctx := context.Background()
	for name, call := range map[string]func() error{
		"Delete": func() error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			return c.Delete(ctx, keys...)
		},
		"GetMany": func() error { _, err := c.GetMany(ctx, keys); return err },
		"Get, and Load": func() error {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			_, err := loads.Get(ctx, keys[0])
			return err
		},
		"Get, elsewhere": func() error { _, err := c.Get(ctx, far); return err },
	} {
		start := time.Now()
		err := call()
		if took := time.Since(start); took > 5*timeout {
			t.Errorf("%s took %v with a request timeout of %v: %.100v", name, took, timeout, err)
		}
		if err == nil {
			t.Errorf("%s did not fail", name)
		}
	}
}

func TestLongestTTL(t *testing.T) { harness.Virtual(t, testLongestTTL) }

func testLongestTTL(t *harness.Bubble) {
	ctx := context.Background()
	for _, c := range harness.OpenAll(t, harness.StartNodes(t, 2, nil), "c") {
		for i := range 8 {
			key := fmt.Sprint("k", i)
			if err := c.Set(ctx, key, []byte("v"), cluster.TTL(math.MaxInt64)); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Get(ctx, key); err != nil {
				t.Errorf("an entry with the longest time to live: %v", err)
			}
		}
	}
}
