//go:build long

package keyop

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/peercache/peercache/redisfront/internal/resp"
	"github.com/peercache/peercache/tests/tools/transcript"
)

// runUnflushed runs a command as one of a block.
func runUnflushed(r *Record, command string) resp.Reply {
	op, problem := Parse(transcript.Words(command))
	if failed(problem) {
		return problem
	}
	return op.Run(r, testNow)
}

// In the commands, M is a member and N a number.
func TestDraftEqualsAWriteForEachCommand(t *testing.T) {
	rare := []string{"DEL k", "SET k v", "GET k", "TYPE k", "SADD k M", "HLEN k", "EXPIRE k 0", "EXPIRE k 9", "HGETALL k", "SMEMBERS k"}
	kinds := [][]string{
		{"HSET k M N", "HSET k M N M N M N", "HSETNX k M N", "HINCRBY k M N", "HDEL k M", "HDEL k M M", "HMGET k M M", "HEXISTS k M", "HLEN k"},
		{"SADD k M", "SADD k M M M", "SREM k M", "SREM k M M", "SISMEMBER k M", "SCARD k"},
		{"ZADD k N M", "ZADD k GT CH N M N M N M", "ZINCRBY k N M", "ZREM k M", "ZREM k M M", "ZMSCORE k M M", "ZCARD k"},
		{"ZADD k N M N M", "ZADD k N M", "ZINCRBY k N M", "ZREM k M", "ZRANK k M", "ZPOPMIN k", "ZRANGE k 0 -1 WITHSCORES"},
	}
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		names := append(strings.Fields(`"" a b c d e aa ab ba bb f g h i j k l m n`), strings.Repeat("x", 130))[:2+random.IntN(19)]
		block := Record{Limit: 100 + random.IntN(300)}
		single := block
		savedBlock, savedSingle := block, single
		for range 300 {
			commands := kinds[seed%4]
			switch random.IntN(40) {
			case 0:
				commands = rare
			case 1:
				block.Flush()
			case 2, 3:
				savedBlock, savedSingle = block, single
			case 4, 5: // as when a script is stopped
				block, single = savedBlock, savedSingle
			}
			words := strings.Fields(commands[random.IntN(len(commands))])
			for i, word := range words {
				if word == "M" {
					words[i] = names[random.IntN(len(names))]
				} else if word == "N" {
					words[i] = fmt.Sprint(random.IntN(12))
				}
			}
			command := strings.Join(words, " ")
			got, want := format(t, runUnflushed(&block, command)), do(t, &single, command)
			flushed := block
			flushed.Flush()
			if got != want || !bytes.Equal(flushed.Stored, single.Stored) || block.Size() != len(single.Stored) {
				t.Fatalf("seed %d, %s: got %s and %q, want %s and %q", seed, command, got, flushed.Stored, want, single.Stored)
			}
		}
	}
}

func TestDraftKeepsFewReplacedEntries(t *testing.T) {
	var r Record
	for range 10_000 {
		runUnflushed(&r, "HINCRBY k f 1")
	}
	if r.draft != nil && len(r.draft.edits) > leastWaste/editCost {
		t.Errorf("a hash with one field has %d edits", len(r.draft.edits))
	}
	if got := format(t, runUnflushed(&r, "HGET k f")); got != `"10000"` {
		t.Errorf("the field is %s", got)
	}
}

// A write that waits for its backup may move a TTL's end, but not an absolute one.
func TestLastExpiryDecidesWhetherTheEndIsFixed(t *testing.T) {
	for command, isFixed := range map[string]bool{
		"SET k v EX 9": false, "EXPIRE k 9": false, "GETEX k EX 9": false,
		"SET k v EXAT 9999999999": true, "EXPIREAT k 9999999999": true, "GETEX k EXAT 9999999999": true,
	} {
		for _, first := range []string{"SET k v EX 100", "SET k v EXAT 9999999998"} {
			r := Record{Limit: 100}
			runUnflushed(&r, first)
			if runUnflushed(&r, command); r.HasFixedEnd() != isFixed {
				t.Errorf("%s, and then %s: HasFixedEnd is %t", first, command, !isFixed)
			}
		}
	}
}
