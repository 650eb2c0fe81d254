//go:build long

package keyspace

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/redisfront/internal/keyop"
)

const testMaxValue = 1 << 20

// argsOf encodes commands, which a semicolon separates.
func argsOf(commands string) (args []byte) {
	for command := range strings.SplitSeq(commands, ";") {
		words := strings.Fields(command)
		args = binary.AppendUvarint(args, uint64(len(words)))
		for _, word := range words {
			args = codec.AppendString(args, word)
		}
	}
	return args
}

func valueAfter(t testing.TB, commands string) []byte {
	t.Helper()
	d, ok := runAsOwner(argsOf(commands), protocol.Draft{}, testMaxValue)
	if !ok {
		t.Fatalf("%s is declined", commands)
	}
	return d.Value
}

func TestOwnerDeclinesWhatIsUnusual(t *testing.T) {
	large := protocol.Draft{Value: make([]byte, 1<<20), Found: true}
	for name, tt := range map[string]struct {
		commands string
		before   protocol.Draft
		maxValue int
	}{
		"an error":                        {"incr k", protocol.Draft{Value: []byte("text"), Found: true}, testMaxValue},
		"a command with a long reply":     {"srandmember k -1000000", protocol.Draft{}, testMaxValue},
		"a command with a time of day":    {"expireat k 1", protocol.Draft{}, testMaxValue},
		"an unknown command":              {"spop k", protocol.Draft{}, testMaxValue},
		"a value over the limit":          {"setrange k 2000000 x", protocol.Draft{}, testMaxValue},
		"growth that the listener logs":   {"setrange k 300000 x", protocol.Draft{}, testMaxValue},
		"a value that comes and goes":     {"sadd k m; srem k m", protocol.Draft{}, testMaxValue},
		"many commands on a large string": {strings.Repeat("setrange k 0 x;", 4) + "setrange k 0 x", large, 16 << 20},
	} {
		if _, ok := runAsOwner(argsOf(tt.commands), tt.before, tt.maxValue); ok {
			t.Errorf("the owner runs %s", name)
		}
	}
}

// Both the arguments and the value come from peers.
func FuzzRunAsOwner(f *testing.F) {
	for _, seed := range [][2]string{
		{"incr k", "incrby k 7; incrbyfloat k 0.5; pexpire k 100 nx; pttl k"},
		{"append k text", "setrange k 9 x; persist k"},
		{"hset k a 1 b 2", "hincrby k a 1; hsetnx k c 3; hdel k a b c; hlen k"},
		{"sadd k a b", "srem k a; sadd k c; scard k; expire k 0"},
		{"zadd k 1 a 2 b", "zincrby k 5 a; zadd k gt ch 3 b; zremrangebyscore k -inf (4; zremrangebyrank k 0 0; zcount k 0 9"},
	} {
		f.Add(argsOf(seed[1]), valueAfter(f, seed[0]), true, int64(time.Minute))
		f.Add(argsOf(seed[0]), []byte(nil), false, int64(0))
	}
	f.Fuzz(func(t *testing.T, args, value []byte, found bool, ttl int64) {
		var before protocol.Draft
		if found {
			before = protocol.Draft{Value: slices.Clone(value), Found: true, TTL: max(time.Duration(ttl), 0)}
		}
		after, ok := runAsOwner(args, before, 1<<16)
		switch {
		case found && !bytes.Equal(before.Value, value):
			t.Error("the editor has changed the stored bytes")
		case !ok:
		case !after.Changed && (after.Found != found || after.TTL != before.TTL || !bytes.Equal(after.Value, before.Value)):
			t.Errorf("%+v has become %+v without a write", before, after)
		case after.TTL < 0 || after.TTL != before.TTL && after.TTL > keyop.MaxTTL*time.Millisecond:
			t.Errorf("the TTL is %v", after.TTL)
		}
	})
}
