package compat

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestExportNeedsNoScripts(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	node := startNode(t, nil)
	source := database(t, node.Redis, 3)
	do(t, source, "SET", "string", "v")
	do(t, source, "HSET", "hash", "a", "b")
	do(t, source, "EXPIRE", "hash", 7200)
	do(t, source, "SADD", "set", "a", "b")
	do(t, source, "ZADD", "sorted set", 0.5, "a")

	without, restricted := startRedis(t, "--rename-command", "EVAL", ""), startRedis(t)
	noExpiry := userURL(t, restricted, "hasty", "+@read", "+@write", "+select", "-pexpire")
	runTool(t, 1, []string{"export", "-join", node.Gossip, noExpiry, "-prefix", "hash"}, "needs PEXPIRE")
	for addr, address := range map[string]string{without: without, restricted: userURL(t, restricted, "writer", "+@read", "+@write", "+select")} {
		args := []string{"export", "-join", node.Gossip, address}
		runTool(t, 0, args, " 4  copied")
		sameContents(t, node.Redis, addr, 3)

		target := database(t, addr, 3)
		do(t, target, "HSET", "hash", "newer", "field")
		runTool(t, 0, append(args, "-merge"), " 4  not copied: the target has")
		if got := do(t, target, "HLEN", "hash") + " " + do(t, target, "DBSIZE"); got != "2 4" {
			t.Errorf("after -merge the hash's fields and the keys are %s", got)
		}
		runTool(t, 0, append(args, "-overwrite"), " 4  copied over")
		sameContents(t, node.Redis, addr, 3)
	}
}

func TestOtherKeysHideNoEvictionFromAnExport(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	node, full := startNode(t, nil), startRedis(t, "--maxmemory", "8mb", "--maxmemory-policy", "volatile-lru")
	value := strings.Repeat("x", 50_000)
	source, target := database(t, node.Redis, 0), database(t, full, 0)
	for i := range 200 {
		do(t, target, "SET", fmt.Sprint("job:", i), "v")
		do(t, source, "SET", fmt.Sprint("sess:", i), value, "EX", 3600)
	}
	runTool(t, 5, []string{"export", "-join", node.Gossip, full, "-prefix", "sess:"}, "too little memory", "WARNING: Redis has evicted")
}

// It runs the commands of docs/moving.md for a Redis that also has queues.
func TestWayBackKeepsQueues(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	need(t, "install the Debian package redis-tools", "redis-cli", "--version")
	old, node := startRedis(t), startNode(t, nil)
	shared, queues := database(t, old, 1), database(t, old, 0)
	ended := []any{"sess:out 'too\"", "sess:a\nqueue", "sess:b\r\nFLUSHALL\n", "sess:\x00queue", "sess:\\ é\xff"}
	for _, key := range append(ended, "sess:in") {
		do(t, shared, "SET", key, "v")
	}
	do(t, shared, "RPUSH", "queue", "job")
	do(t, queues, "RPUSH", "sess:queue", "job")
	chosen := []string{"-join", node.Gossip, old, "-db", "1", "-prefix", "sess:"}
	runTool(t, 0, append([]string{"import"}, chosen...), " 6  copied")
	do(t, database(t, node.Redis, 1), append([]any{"DEL"}, ended...)...)

	export := append([]string{"export"}, chosen...)
	runTool(t, 4, export, "delete only those", "queues")
	runTool(t, 0, append(export, "-merge"), "WARNING: Redis also has 5 chosen keys")

	manual, err := os.ReadFile("../../docs/moving.md")
	check(t, err)
	line := regexp.MustCompile(`redis-cli .* --scan .*\|\s+.*`).FindString(string(manual))
	if line == "" {
		t.Fatal("the manual has no command that deletes the keys of a prefix")
	}
	host, port, _ := strings.Cut(old, ":")
	cmd := child(t.Context(), "sh", "-c", strings.ReplaceAll(line, "-h redis.example.com", "-h "+host+" -p "+port))
	cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+password)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
	runTool(t, 0, export, " 1  copied")
	if got := do(t, shared, "EXISTS", "sess:in", "queue") + do(t, shared, "DBSIZE") + do(t, queues, "LLEN", "sess:queue"); got != "221" {
		t.Errorf("got %s, want one session and both queues", got)
	}
}
