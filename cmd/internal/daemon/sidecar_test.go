//go:build long

package daemon

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/node"
)

// startHere starts peercache in the process of the test, and returns it with its log.
func startHere(t *testing.T, env func(string) string, args ...string) (*process, *lockedBuffer) {
	t.Helper()
	cfg, err := Peercache.parseConfig(append(strings.Fields("-bind 127.0.0.1:0 -http off -redis 0 -request-timeout 30s"), args...), env)
	if err != nil {
		t.Fatal(err)
	}
	log := new(lockedBuffer)
	p, err := start(t.Context(), cfg, slog.New(slog.NewTextHandler(log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.stopServers(context.Background())
		_ = p.node.Close()
	})
	return p, log
}

// Docker's --env-file keeps quotes. The client may have the same variable, or the password without them.
func TestPasswordWithQuotes(t *testing.T) {
	const quoted = `"Xq7hunter2"`
	inVariable, _ := startHere(t, variables(passwordVariable, quoted))
	inFile, _ := startHere(t, variables(), "-redis-password-file", writeFile(t, quoted+"\n"))
	for _, p := range []*process{inVariable, inFile} {
		for password, want := range map[string]string{quoted: "+OK", "Xq7hunter2": "+OK", `'Xq7hunter2'`: "-WRONGPASS", `""`: "-WRONGPASS"} {
			dialRedis(t, p.redis.addr()).want("AUTH "+password, want)
		}
	}
}

// pairValid returns a file with a key and a chain. Each certificate is valid between two durations from now.
func pairValid(t *testing.T, spans ...[2]time.Duration) string {
	public, private, _ := ed25519.GenerateKey(nil) // crypto/rand does not fail
	key, _ := x509.MarshalPKCS8PrivateKey(private) // it knows the type
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	for _, span := range spans {
		template := &x509.Certificate{NotBefore: time.Now().Add(span[0]), NotAfter: time.Now().Add(span[1])}
		cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})...)
	}
	return writeFile(t, string(text))
}

const day = 24 * time.Hour

func TestCertificateOutOfDate(t *testing.T) {
	for _, c := range []struct {
		chain [][2]time.Duration
		want  string
	}{
		{[][2]time.Duration{{-90 * day, -day}}, "has expired"},
		{[][2]time.Duration{{-89 * day, day}, {-900 * day, -day}}, "has expired"},
		{[][2]time.Duration{{day, 90 * day}}, "is not valid yet"},
		{[][2]time.Duration{{-89 * day, day}}, "expires soon"},
		{[][2]time.Duration{{-time.Hour, day}}, ""},
	} {
		file := pairValid(t, c.chain...)
		p, log := startHere(t, variables(), "-redis-tls-cert", file, "-redis-tls-key", file)
		p.redis.renewCertificate()
		if got := log.String(); strings.Count(got, "certificate "+c.want) != min(len(c.want), 1) {
			t.Errorf("%v: want %q once in the log:\n%s", c.chain, c.want, got)
		}
	}
}

func TestCertificateExpiresWhileTheNodeRuns(t *testing.T) {
	file := pairValid(t, [2]time.Duration{-day, 89 * day})
	c, log := &certificate{certFile: file, keyFile: file}, new(lockedBuffer)
	if _, err := c.load(); err != nil {
		t.Fatal(err)
	}
	for days := range 100 {
		c.warnOfDates(slog.New(slog.NewTextHandler(log, nil)), time.Now().Add(time.Duration(days)*day))
	}
	if lines := strings.Split(log.String(), "\n"); len(lines) != 3 || !strings.Contains(lines[0], "expires soon") || !strings.Contains(lines[1], "has expired") {
		t.Errorf("log: %s", log)
	}
}

func TestCommandsFindTheirNodeByItsBind(t *testing.T) {
	n := clustertest.Start(t, 1)[0]
	port := n.GossipAddr()[strings.LastIndexByte(n.GossipAddr(), ':'):]
	for _, bind := range []string{"127.0.0.1" + port, "0.0.0.0" + port, port} {
		s := &shell{t: t, env: variables("PEERCACHE_BIND", bind)}
		s.run(exitOK, "", "", "set", "c", "k", bind)
		s.has("k", bind)
	}
	// -join is for another cluster than that of the variables, and a client has no port.
	other := clustertest.Start(t, 1)[0].GossipAddr()
	(&shell{t: t, env: variables("PEERCACHE_BIND", n.GossipAddr())}).run(exitNotFound, "no value", "", "get", "c", "k", "-join", other)
	(&shell{t: t, env: variables("PEERCACHE_BIND", n.GossipAddr(), "PEERCACHE_CLIENT", "on", "PEERCACHE_JOIN", other)}).run(exitNotFound, "no value", "", "get", "c", "k")
}

func TestGetPrintsHashesAndSets(t *testing.T) {
	p, _ := startHere(t, variables(), "-redis-cache", "*=c")
	c, s := dialRedis(t, p.redis.addr()), &shell{t: t, env: variables("PEERCACHE_JOIN", p.node.GossipAddr())}
	const likeAHash = "\xffpcr\x00\xc1\x01hx"
	c.want("HSET h name alice bell \a", ":2")
	c.want("SADD s a b", ":2")
	c.want("SET odd "+likeAHash, "+OK")
	s.has("h", "name\nalice\nbell\n\"\\a\"\n")
	s.has("s", "a\nb\n")
	s.has("odd", likeAHash)
	s.run(exitOK, "", s.run(exitOK, "", "", "get", "-raw", "c", "h"), "set", "c", "copy")
	c.want("HGET copy name", "alice")
	s.run(exitOK, "", "", "set", "c", "damaged", likeAHash)
	s.run(exitFailed, "-raw", "", "get", "c", "damaged")
}

func TestCommandListsCaches(t *testing.T) {
	s, c := newShell(t)
	s.run(exitOK, "", "", "set", "odd\x1b", "k", "v")
	if err := c.Set(t.Context(), "k", nil); err != nil {
		t.Fatal(err)
	}
	s.run(exitNotFound, "no value", "", "get", "unwritten", "k")
	if got, want := s.run(exitOK, "", "", "caches"), "c\n\"odd\\x1b\"\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// The listener and the sampler have caches for themselves, which nobody should clear.
func TestCommandListsNoOwnCaches(t *testing.T) {
	p, _ := startHere(t, variables(), "-sampler", "on")
	dialRedis(t, p.redis.addr()).want("SET k v", "+OK")
	(&inProcess{t: t}).until("written by the listener and the sampler", func() bool {
		names, _ := node.Of(p.node).Listings.CacheNames(t.Context()) // there is no other member to fail
		return slices.Equal(names, []string{"peercache-dashboard", "peercache-redis", "redis-0"})
	})
	if got := (&shell{t: t, env: variables("PEERCACHE_JOIN", p.node.GossipAddr())}).run(exitOK, "", "", "caches"); got != "redis-0\n" {
		t.Errorf("it lists %q", got)
	}
}

func TestNamesOfNodesCannotSteerTheTerminal(t *testing.T) {
	n, err := cluster.Start(t.Context(), cluster.Config{Name: "a\u009b2J\u202eb"})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	(&shell{t: t, env: variables("PEERCACHE_JOIN", n.GossipAddr()), terminal: true}).run(exitRefused, "on a·2J·b?", "n\n", "clear", "c")
}

// A node without HTTP reports to the pages of the others.
func TestNodeWithoutHTTPIsOnThePage(t *testing.T) {
	n1, _ := startHere(t, variables(), "-http", "127.0.0.1:0")
	startHere(t, variables(), "-name", "n2", "-join", n1.node.GossipAddr())
	if _, err := node.Of(n1.node).Asks.Ask(t.Context(), "n2", "peercache/dashboard/report", "0"); err != nil {
		t.Error(err)
	}
	if page := runs(t, exitOK, "n2", variables(), "status", "-http", n1.listener.Addr().String()); strings.Contains(page, "vendure") {
		t.Errorf("it lists a cache that nobody uses:\n%s", page)
	}
}
