package compat

import (
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

const sessionPattern = "sess:*=logins,keep-deleted=10m"

// phpredis returns false for a reply that begins with ERR, and applications take that for a miss.
func TestPHPThrowsForOurCodes(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	need(t, "install the Debian packages php-cli and php-redis", "php", "--ri", "redis")
	startPair(t, "-redis-cache", sessionPattern).expect(t, "UNSUPPORTED UNSUPPORTED TOOLARGE DELETED STOPPED UNSUPPORTED",
		"php", "php/errors.php", "REDIS_A", "llen", "watch-two", "large", "deleted", "endless", "lpush-in-script")
	fenced := startNode(t, []string{"-fence", "2"})
	pair{a: fenced.Redis}.expect(t, "UNAVAILABLE UNAVAILABLE UNAVAILABLE", "php", "php/errors.php", "REDIS_A", "get", "incr", "del")
}

// docs/redis.md tells users how to notice these failures.
func TestPHPReturnsFalseInPlaceOfAnArray(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	need(t, "install the Debian packages php-cli and php-redis", "php", "--ri", "redis")
	fenced := pair{a: startNode(t, []string{"-fence", "2", "-request-timeout", "100ms"}).Redis}
	for _, method := range []string{"mget", "hgetall", "smembers"} {
		fenced.expect(t, `false "UNAVAILABLE" true "none"`, "php", "php/errors.php", "REDIS_A", method, "last-error", "clear-error", "last-error")
	}
	fenced.expect(t, `[false,0] "none"`, "php", "php/errors.php", "REDIS_A", "scan", "last-error")
	fenced.expect(t, "UNAVAILABLE", "php", "php/errors.php", "REDIS_A", "raw-scan")
}

// go-redis sends a whole pipeline again if its first reply has one of several codes.
func TestGoRedisRepeatsNoPipeline(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	p, ctx := startPair(t, "-redis-cache", sessionPattern), t.Context()
	c := redis.NewClient(&redis.Options{Addr: p.a, Password: password, DialTimeout: patience, ReadTimeout: patience})
	defer c.Close()
	for code, first := range map[string][]any{
		"MAYBEDELETED": {"set", "sess:k", "v"},
		"TOOLARGE":     {"set", "k", strings.Repeat("v", 2<<20)},
		"UNSUPPORTED":  {"spop", "k"},
	} {
		// A clear leaves doubt for some seconds only.
		waitFor(t, "a refusal with "+code, func() bool {
			check(t, c.FlushDB(ctx).Err())
			pipe := c.Pipeline()
			pipe.Do(ctx, first...)
			pipe.Incr(ctx, "count")
			_, err := pipe.Exec(ctx)
			if count := c.Get(ctx, "count").Val(); count != "1" || err != nil && !strings.HasPrefix(err.Error(), code+" ") {
				t.Fatalf("the reply is %v, want %s, and one INCR behind it has counted to %q", err, code, count)
			}
			return err != nil
		})
	}
}

// Only what clients probe at their start may look like a command that Redis does not have.
func TestNoCommandOfRedisIsUnknown(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	probes := []string{"asking", "cluster", "readonly", "readwrite", "client|tracking", "client|caching"}
	addr, nodes := startRedis(t), startPair(t)
	names, err := newClient(t, addr).CommandList(t.Context(), nil).Result()
	if err != nil || len(names) < 300 {
		t.Fatalf("Redis lists %d commands: %v", len(names), err)
	}
	for _, name := range names {
		words := strings.Split(name, "|")
		reply := lastReply(t, nodes, []command{newCommand(words...)})
		if isProbe := slices.Contains(probes, name) || slices.Contains(probes, words[0]); strings.HasPrefix(reply, "-ERR unknown") != isProbe {
			t.Errorf("%s gets %s", name, reply)
		}
	}
}

// Libraries try what came after Redis 7.0, the version that INFO reports, and fall back only on Redis's own error.
func TestLaterCommandsFailAsInRedis(t *testing.T) {
	t.Parallel()
	onlyPeercache(t)
	const later = `DELEX k IFEQ v, DELIFEQ k v, DIGEST k, MSETEX 1 k v EX 9, WAITAOF 0 0 0, XACKDEL s g IDS 1 1-1, XDELEX s IDS 1 1-1,
		HEXPIRE h 9 FIELDS 1 f, HPEXPIRE h 9 FIELDS 1 f, HEXPIREAT h 9 FIELDS 1 f, HPEXPIREAT h 9 FIELDS 1 f, HPERSIST h FIELDS 1 f,
		HTTL h FIELDS 1 f, HPTTL h FIELDS 1 f, HEXPIRETIME h FIELDS 1 f, HPEXPIRETIME h FIELDS 1 f,
		HGETEX h FIELDS 1 f, HSETEX h FIELDS 1 f v, HGETDEL h FIELDS 1 f, VCARD k, JSON.GET k,
		SET k w IFEQ v, SET k w IFNE v, SET k w IFDEQ 0, SET k w IFDNE 0, ZRANK z m WITHSCORE, ZREVRANK z m WITHSCORE,
		HSCAN h 0 NOVALUES, ZSCAN z 0 NOSCORES,
		CLIENT NO-TOUCH ON, CLIENT CAPA redirect, CLIENT MAINT_NOTIFICATIONS ON, CLIENT LIST MAXAGE 9, CLIENT LIST NAME n, SCRIPT SHOW 0`
	addr, nodes := startRedis(t), startPair(t)
	compare := func(commands []command) {
		commands = append(lines("SET k v", "HSET h f v", "ZADD z 1 m"), commands...)
		ours, theirs := lastReply(t, nodes, commands), lastReply(t, pair{a: addr, b: addr}, commands)
		if ours != theirs || !strings.HasPrefix(ours, "-ERR ") {
			t.Errorf("%v:\npeercache: %s\nRedis:     %s", commands[len(commands)-1], ours, theirs)
		}
	}
	for line := range strings.SplitSeq(later, ",") {
		compare(lines(line))
	}
	compare(eval("return redis.call('delex', KEYS[1])", "k"))
	compare(eval("return redis.pcall('hexpire', KEYS[1], 9, 'fields', 1, 'f')", "h"))
}
