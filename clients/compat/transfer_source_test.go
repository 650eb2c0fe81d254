package compat

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// userURL creates a user with these rules and access to all keys. It returns that user's URL.
func userURL(t *testing.T, addr, name string, rules ...any) string {
	t.Helper()
	do(t, database(t, addr, 0), append([]any{"ACL", "SETUSER", name, "on", ">" + password, "~*"}, rules...)...)
	return "redis://" + name + ":@" + addr
}

func TestImportRefusesAReplicaThatMayBeStale(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	primary, node := startRedis(t, "--repl-diskless-sync-delay", "0"), startNode(t, nil)
	do(t, database(t, primary, 0), "SET", "sess:out", "v")
	host, port, err := net.SplitHostPort(primary)
	check(t, err)
	replica := startRedis(t, "--replicaof", host, port, "--masterauth", password, "--replica-read-only", "no")
	client := database(t, replica, 0)
	awaitLink := func(state string) {
		waitFor(t, "the link to be "+state, func() bool {
			return strings.Contains(do(t, client, "INFO", "replication"), "master_link_status:"+state)
		})
	}
	awaitLink("up")
	runTool(t, 0, []string{"import", "-dry-run", "-join", node.Gossip, replica}, " 1  would be copied", "WARNING: Redis is a replica")
	runTool(t, 1, []string{"export", "-merge", "-join", node.Gossip, replica}, "is a replica", "its primary")

	do(t, client, "CONFIG", "SET", "masterauth", "wrong")
	do(t, database(t, primary, 0), "CLIENT", "KILL", "TYPE", "replica")
	awaitLink("down")
	runTool(t, 1, []string{"import", "-join", node.Gossip, replica}, "link to its primary is down")
	runTool(t, 1, []string{"import", "-join", node.Gossip, userURL(t, replica, "reader", "+@read", "+select")}, "is a replica", "may run INFO")
	if got := do(t, database(t, node.Redis, 0), "DBSIZE"); got != "0" {
		t.Errorf("the cluster has %s keys of a stale replica", got)
	}
}

func TestCopyRefusesAShardOfARedisCluster(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	node := startNode(t, nil)
	for _, settings := range [][]string{nil, {"--rename-command", "HELLO", ""}} {
		shard := startRedis(t, append(settings, "--cluster-enabled", "yes", "--cluster-port", freePort(t))...)
		reader := userURL(t, shard, "reader", "+@read", "+select")
		runTool(t, 1, []string{"import", "-join", node.Gossip, shard}, "is a node of a Redis Cluster")
		runTool(t, 1, []string{"import", "-join", node.Gossip, reader}, "is a node of a Redis Cluster")
		runTool(t, 1, []string{"import", "-join", node.Gossip, reader, "-db", "0"}, "is a node of a Redis Cluster")
		runTool(t, 1, []string{"export", "-join", node.Gossip, reader, "-db", "0"}, "is a node of a Redis Cluster")
	}
}

// A reply counts against maxmemory, so reading a value that the cluster refuses would evict sessions for nothing.
func TestImportNeverReadsWhatCannotBeStored(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, node := startRedis(t, "--hash-max-listpack-value", "64"), startNode(t, []string{"-max-value", "64KiB"})
	source := database(t, old, 0)
	fill := func(command, key string, members, length int) {
		args := []any{command, key}
		for i := range members {
			member := fmt.Sprintf("%0*d", length, i)
			switch command {
			case "SADD":
				args = append(args, member)
			default: // i is a field or a score
				args = append(args, i, member)
			}
		}
		do(t, source, args...)
	}
	do(t, source, "SET", "long string", strings.Repeat("x", 1<<20))
	fill("HSET", "one large field", 1, 1_000_000)
	for _, command := range []string{"HSET", "SADD", "ZADD"} {
		fill(command, "large members "+command, 100, 10_000)
		fill(command, "many members "+command, 5000, 200)
		fill(command, "fits "+command, 3000, 10) // but takes more than the limit in Redis
		fill(command, "small "+command, 3, 10)
	}
	for _, address := range []string{old, userURL(t, old, "reader", "+@read", "+select", "-memory")} {
		do(t, database(t, node.Redis, 0), "FLUSHALL")
		before := sentBy(t, source)
		runTool(t, 5, []string{"import", "-join", node.Gossip, address}, " 6  copied", " 8  MISSING: the key or the value is over")
		if bytes := sentBy(t, source) - before; bytes > 1_500_000 { // each of the 8 has a megabyte
			t.Errorf("Redis has sent %d bytes", bytes)
		}
	}
}

func sentBy(t *testing.T, server *redis.Client) (bytes int) {
	t.Helper()
	_, rest, _ := strings.Cut(do(t, server, "INFO", "stats"), "total_net_output_bytes:")
	_, err := fmt.Sscan(rest, &bytes)
	check(t, err)
	return bytes
}

// A collection that was cut keeps its large table, and so takes as much memory as one with huge members.
func TestImportTellsACutCollectionFromAHugeOne(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old, node := startRedis(t), startNode(t, []string{"-max-value", "8KiB"})
	source := database(t, old, 0)
	const script = `
		for i = 1, 40000 do
			redis.call('ZADD', 'cut zset', i, 'm' .. i)
			redis.call('SADD', 'cut set', 'm' .. i)
			redis.call('HSET', 'cut hash', 'm' .. i, 'v')
		end
		redis.call('ZREMRANGEBYRANK', 'cut zset', 100, -1)
		for i = 101, 40000 do
			redis.call('SREM', 'cut set', 'm' .. i)
			redis.call('HDEL', 'cut hash', 'm' .. i)
		end
		local huge = string.rep('x', 1000000)
		redis.call('SADD', 'only a huge one', huge)
		redis.call('ZADD', 'huge first', 0, huge)
		redis.call('ZADD', 'huge last', 1000, huge)
		for i = 1, 200 do
			redis.call('ZADD', 'huge first', i, i)
			redis.call('ZADD', 'huge last', i, i)
		end
		return 1`
	do(t, source, "EVAL", script, 0)
	do(t, source, "CONFIG", "SET", "hash-max-listpack-value", 10_000)
	for i := range 120 {
		do(t, source, "HSET", "compact", i, strings.Repeat("x", 9000))
	}
	before := sentBy(t, source)
	runTool(t, 5, []string{"import", "-join", node.Gossip, old}, " 3  copied", " 4  MISSING: the key or the value is over")
	if bytes := sentBy(t, source) - before; bytes > 500_000 { // each of the 4 has a megabyte
		t.Errorf("Redis has sent %d bytes", bytes)
	}
	if got := do(t, database(t, node.Redis, 0), "ZCARD", "cut zset"); got != "100" {
		t.Errorf("the sorted set has %s members, want 100", got)
	}
}

func TestSummaryCountsByPrefixAndPattern(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	old := startRedis(t)
	node := startNode(t, []string{"-redis-cache", "sess:*=logins", "-redis-cache", "sess:admin:*=admins", "-redis-cache", "page:*=pages,db=1"})
	do(t, database(t, old, 0), "MSET", "sess:a", 1, "sess:b", 1, "sess:admin:c", 1, "page:a", 1)
	args := []string{"import", "-join", node.Gossip, old, "-merge", "-prefix", "page:"}
	for _, mode := range []string{"-dry-run=true", "-dry-run=false"} {
		runTool(t, 3, append(args, mode, "-prefix", "sess:\r"),
			` 0  have the prefix "sess:\r"`, `WARNING: No key has the prefix "sess:\r"`, `WARNING: No chosen key matches the pattern "sess:*"`)
		runTool(t, 0, append(args, mode, "-prefix", "sess:", "-prefix", "cart:"),
			` 1  have the prefix "page:"`, ` 3  have the prefix "sess:"`, `WARNING: No key has the prefix "cart:"`,
			` 2  match the pattern "sess:*"`, ` 1  match the pattern "sess:admin:*"`, ` 1  match no pattern`,
			`WARNING: No chosen key matches the pattern "page:*" of database 1`)
	}
}
