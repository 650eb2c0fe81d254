package compat

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// runTool runs a command of the program, checks its exit status, and that its output has some texts and no password.
func runTool(t *testing.T, status int, args []string, says ...string) {
	t.Helper()
	program, err := buildNode()
	check(t, err)
	cmd := child(t.Context(), slices.Concat([]string{program}, args, []string{"-timeout", "1m"})...)
	cmd.Env = []string{"REDISCLI_AUTH=" + password}
	out, _ := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != status || strings.Contains(string(out), password) ||
		slices.ContainsFunc(says, func(text string) bool { return !strings.Contains(string(out), text) }) {
		t.Fatalf("%q: want the status %d and %q, got %d and\n%s", args, status, says, cmd.ProcessState.ExitCode(), out)
	}
}

func database(t *testing.T, addr string, db int) *redis.Client {
	c := redis.NewClient(&redis.Options{Addr: addr, Password: password, DB: db, ReadTimeout: patience, WriteTimeout: patience, MaxRetries: -1})
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func do(t *testing.T, c *redis.Client, args ...any) string {
	t.Helper()
	reply, err := c.Do(t.Context(), args...).Result()
	if err != redis.Nil {
		check(t, err)
	}
	return fmt.Sprint(reply)
}

// contents returns the type, the value and the hours to live of each key.
func contents(t *testing.T, c *redis.Client) (all []string) {
	t.Helper()
	ctx := t.Context()
	for _, key := range c.Keys(ctx, "*").Val() {
		kind, value := c.Type(ctx, key).Val(), any(nil)
		switch kind {
		case "hash":
			value = c.HGetAll(ctx, key).Val()
		case "set":
			value = c.SMembersMap(ctx, key).Val()
		case "zset":
			value = c.ZRangeWithScores(ctx, key, 0, -1).Val()
		default:
			value = c.Get(ctx, key).Val()
		}
		all = append(all, fmt.Sprintf("%q %s %.0f %q", key, kind, c.PTTL(ctx, key).Val().Hours(), fmt.Sprint(value)))
	}
	slices.Sort(all)
	return all
}

func sameContents(t *testing.T, a, b string, databases ...int) {
	t.Helper()
	for _, db := range databases {
		if x, y := contents(t, database(t, a, db)), contents(t, database(t, b, db)); len(x) == 0 || !slices.Equal(x, y) {
			t.Errorf("database %d differs:\n%.100q\n%.100q", db, x, y)
		}
	}
}

func TestImportAndExportCopyEveryKind(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, p := startRedis(t), startPair(t, "-redis-cache", "sess:*=logins,keep-deleted=10m")
	large := []any{"SADD", "large set"}
	for i := range 15_000 { // nearly 1 MiB, and more members than Lua unpacks at once
		large = append(large, fmt.Sprintf("%066d", i))
	}
	ranking := []any{"ZADD", "large sorted set"}
	for i := range 15_000 { // it fits only with its scores as 8 bytes
		ranking = append(ranking, float64(i%777)/7, fmt.Sprintf("%060d", i))
	}
	for _, db := range []int{0, 15} {
		for _, command := range [][]any{
			{"SET", "sess:a", "Ada", "EX", 5 * 3600},
			{"SET", "", "the empty key"},
			{"SET", "empty", "", "EX", 3600},
			{"SET", "\x00\xff\r\n", "\xffpcr\x00\xc1\x01h"},
			{"SET", "long", strings.Repeat("x", 1<<20)},
			{"HSET", "sess:hash", "", "", "a", db},
			{"EXPIRE", "sess:hash", 7200},
			{"SADD", "set", "", 1, "\xff"},
			{"ZADD", "sorted set", "-inf", "", 0.1, "\xff", 1e300, 7, "5e-324", "tiny"},
			{"EXPIRE", "sorted set", 7200},
		} {
			do(t, database(t, old, db), command...)
		}
	}
	do(t, database(t, old, 0), large...)
	do(t, database(t, old, 0), ranking...)
	before := contents(t, database(t, old, 0))
	args := []string{"import", "-join", p.gossip, "redis://" + old}

	runTool(t, 0, append(args, "-dry-run"), "dry run", " 18  would be copied")
	if got := contents(t, database(t, p.a, 0)); len(got) > 0 {
		t.Fatalf("a dry run wrote %.100q", got)
	}
	runTool(t, 0, args, " 18  copied")
	sameContents(t, old, p.b, 0, 15)
	runTool(t, 0, []string{"get", "-join", p.gossip, "logins", "a"}, "Ada")
	runTool(t, 0, []string{"get", "-join", p.gossip, "redis-0", "sorted set"}, "-inf\ntiny\n", "0.10000000000000001\n7\n")
	if !slices.Equal(before, contents(t, database(t, old, 0))) {
		t.Error("the import changed its source")
	}

	runTool(t, 4, []string{"export", "-join", p.gossip, old}, "-merge")
	fresh := startRedis(t)
	runTool(t, 0, []string{"export", "-join", p.gossip, url(fresh)}, " 18  copied")
	sameContents(t, old, fresh, 0, 15)
}

func TestSecondImportRevivesNoLogout(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, p := startRedis(t), startPair(t, "-redis-cache", "sess:*=logins,keep-deleted=10m")
	source, target := database(t, old, 0), database(t, p.b, 0)
	do(t, source, "MSET", "sess:out", "old", "sess:in", "old", "[page]", "old", "other", "old")
	do(t, source, "HSET", "sess:out hash", "a", "old")
	do(t, source, "HSET", "sess:in hash", "a", "old")
	do(t, database(t, old, 1), "SET", "sess:in", "old")
	args := []string{"import", "-join", p.gossip, url(old) + "/0", "-prefix", "sess:*"}
	runTool(t, 0, args, " 4  copied", "databases [0]")
	runTool(t, 0, []string{"import", "-join", p.gossip, old, "-db", "0", "-prefix", "[page"}, " 1  copied")
	do(t, target, "DEL", "sess:out", "sess:out hash")
	do(t, target, "SET", "sess:in", "new")
	do(t, target, "HSET", "sess:in hash", "b", "new")
	do(t, source, "SET", "sess:late", "old")
	has := func(want string) {
		t.Helper()
		if got := do(t, target, "MGET", "sess:in", "sess:late") + do(t, target, "HKEYS", "sess:in hash") + do(t, target, "DBSIZE"); got != want {
			t.Errorf("the cluster has %s, want %s", got, want)
		}
	}

	runTool(t, 4, args, "nothing was copied", "-merge")
	has("[new <nil>][a b]3")
	runTool(t, 0, append(args, "-merge"), " 1  copied", " 2  not copied: deleted", " 2  not copied: the target has")
	has("[new old][a b]4")
	runTool(t, 0, append(args, "-overwrite"), " 3  copied over", " 2  not copied: deleted")
	has("[old old][a]4")
}

func TestImportSaysWhatIsMissing(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, p := startRedis(t, "--databases", "20"), startPair(t, "-memory", "16MiB")
	source, args := database(t, old, 0), []string{"import", "-join", p.gossip, old}
	do(t, source, "RPUSH", "queue", "job")
	do(t, source, "SET", "long", strings.Repeat("x", 1<<20+1))
	do(t, source, "SET", "huge", strings.Repeat("x", 17<<20))
	do(t, source, "HSET", "wide", "a", strings.Repeat("x", 2<<20))
	do(t, source, "SET", strings.Repeat("k", 5000), "v")
	do(t, source, "ZADD", "tags", 1, strings.Repeat("x", 1<<19), 2, strings.Repeat("y", 1<<19))
	do(t, source, "ZADD", "nearly", 1, strings.Repeat("x", 1<<20-15)) // only the node's header takes it over the limit
	do(t, source, "SET", "good", "v")
	do(t, database(t, old, 16), "SET", "beyond", "v")
	runTool(t, 5, append(args, "-dry-run"), " 1  would be copied", " 6  MISSING: the key or the value is over")
	runTool(t, 5, args, " 1  copied", ` 1  MISSING: the type "list"`, " 6  MISSING: the key or the value is over", " 1  MISSING: the target has no database")

	source = database(t, old, 1)
	for i := range 300 {
		do(t, source, "SET", i, strings.Repeat("x", 100_000))
	}
	runTool(t, 5, append(args, "-db", "1"), "too little memory")
	// The new keys now push out those that the first run has left.
	runTool(t, 5, append(args, "-db", "1", "-merge"), "too little memory")

	runTool(t, 1, []string{"import", "-join", p.gossip, "redis://:wrong@" + old}, "WRONGPASS")
	runTool(t, 1, append(args, "-db", "20"), "no such database")
	runTool(t, 3, append(args, "-db", "2"), "no keys to copy")
	runTool(t, 2, append(args, "-dryrun"), "a flag is unknown")
	runTool(t, 2, append(args, "-db", "one"), "want numbers")
	runTool(t, 2, append(args, "-tls-ca", "ca.pem"), "rediss://")
}

// Replies that wait to be read count against the maxmemory of Redis, so too many at once make it evict.
func TestImportMakesRedisEvictNothing(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, p := startRedis(t, "--maxmemory", "50mb", "--maxmemory-policy", "allkeys-lru"), startPair(t)
	source, value := database(t, old, 0), strings.Repeat("x", 250_000)
	for i := range 80 {
		do(t, source, "SET", fmt.Sprint("page:", i), value)
		do(t, source, "HSET", fmt.Sprint("hash:", i), "a", value)
	}
	runTool(t, 0, []string{"import", "-join", p.gossip, old}, " 160  copied")
	if left := do(t, source, "DBSIZE"); left != "160" {
		t.Errorf("Redis has %s of 160 keys after the import", left)
	}
}

func freePort(t *testing.T) string { return strconv.Itoa(testutil.FreePort(t)) }

func TestImportOverTLSAsAUserWhoOnlyReads(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	file, port := selfSigned(t), freePort(t)
	old := startRedis(t, "--tls-port", port, "--tls-cert-file", file, "--tls-key-file", file, "--tls-ca-cert-file", file)
	do(t, database(t, old, 0), "ACL", "SETUSER", "reader", "on", ">a/b@c", "~*", "+@read", "+select")
	do(t, database(t, old, 0), "HSET", "key", "a", "b")
	passwordFile := filepath.Join(t.TempDir(), "password")
	check(t, os.WriteFile(passwordFile, []byte("a/b@c\r\n"), 0o600))
	p := startPair(t)
	args := []string{"import", "-join", p.gossip, "rediss://reader:@127.0.0.1:" + port, "-password-file", passwordFile, "-tls-cert", file, "-tls-key", file}
	runTool(t, 1, args, "certificate")
	runTool(t, 0, append(args, "-tls-ca", file), " 1  copied")
	sameContents(t, old, p.a, 0)

	// As through a tunnel, the certificate lacks the name that is dialled.
	args[3] = "rediss://reader:@localhost:" + port
	args = append(args, "-dry-run", "-overwrite")
	runTool(t, 1, append(args, "-tls-ca", file), "-tls-server-name")
	runTool(t, 1, append(args, "-tls-ca", file, "-tls-server-name", "other.example"), "not other.example")
	runTool(t, 1, append(args, "-tls-server-name", "redis.example"), "unknown authority")
	runTool(t, 0, append(args, "-tls-ca", file, "-tls-server-name", "redis.example"), " 1  would be copied")
	runTool(t, 0, append(args, "-tls-insecure"), " 1  would be copied")
	runTool(t, 2, append(args, "-tls-server-name", url(old)), "only a host name")
	runTool(t, 2, []string{"import", old, "-tls-insecure"}, "rediss://")
	runTool(t, 2, []string{"import", old, "-tls-server-name", "redis.example"}, "rediss://")
}

// selfSigned returns a PEM file with a key, and its certificate for 127.0.0.1 and redis.example.
func selfSigned(t *testing.T) string {
	public, key, err := ed25519.GenerateKey(nil)
	check(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "test"}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames: []string{"redis.example"}, IsCA: true, BasicConstraintsValid: true,
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	check(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	check(t, err)
	file := filepath.Join(t.TempDir(), "redis.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private})...)
	check(t, os.WriteFile(file, text, 0o600))
	return file
}
