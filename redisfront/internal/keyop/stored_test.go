//go:build long

package keyop

import (
	"bytes"
	"strings"
	"testing"
)

// Running clusters hold these bytes. Never change them.
var golden = map[string]string{
	"SET k plain":                          "plain",
	`SET k "\xffpcr\x00\xc1x"`:             "\xffpcr\x00\xc1\x01e\xffpcr\x00\xc1x",
	`HSET k name Ada "" ""`:                "\xffpcr\x00\xc1\x01h\x04name\x03Ada\x00\x00",
	"SADD k b " + strings.Repeat("a", 130): "\xffpcr\x00\xc1\x01s\x01b\x82\x01" + strings.Repeat("a", 130),
	"ZADD k 2 a -1.5 b":                    "\xffpcr\x00\xc1\x01z\x01b\xbf\xf8\x00\x00\x00\x00\x00\x00\x01a\x40\x00\x00\x00\x00\x00\x00\x00",
}

func TestStoredFormNeverChanges(t *testing.T) {
	for command, want := range golden {
		r := &Record{}
		if do(t, r, command); string(r.Stored) != want {
			t.Errorf("%s stored %q, want %q", command, r.Stored, want)
		}
	}
}

func TestUnreadableValueIsAnErrorAndCanBeReplaced(t *testing.T) {
	for rest, command := range map[string]string{
		"": "GET k", "\x02h\x01a\x01b": "HGET k a", "\x01q": "GET k", "\x01h": "HLEN k",
		"\x01h\x01a": "HGETALL k", "\x01s\x05a": "SADD k b", "\x01s\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01": "SCARD k",
		"\x01h\x01a\x05b": "HSET k field v", "\x01z": "ZCARD k", "\x01z\x01a1234567": "ZADD k 1 b",
		"\x01z\x01a\x7f\xf8\x00\x00\x00\x00\x00\x01": "ZRANGE k 0 -1",
	} {
		r := &Record{Exists: true, Stored: []byte(magic + rest)}
		if got := do(t, r, command); got != format(t, errUnreadable) {
			t.Errorf("%s on %q: %s", command, rest, got)
		}
		if got := do(t, r, "SET k v"); got != "+OK" {
			t.Errorf("SET on %q: %s", rest, got)
		}
	}
}

func FuzzForeignBytes(f *testing.F) {
	for _, stored := range golden {
		f.Add([]byte(stored))
	}
	f.Fuzz(func(t *testing.T, stored []byte) {
		if k, back := open(StoreString(stored)); k != kindString || !bytes.Equal(back, stored) {
			t.Errorf("the string came back as %q", back)
		}
		for _, command := range []string{
			"GET k", "TYPE k", "APPEND k x", "INCR k", "HGETALL k", "HVALS k", "HINCRBY k name 1", "HDEL k name",
			"HSCAN k 0", "SADD k a", "SREM k b", "SRANDMEMBER k -2", "SRANDMEMBER k 2", "INCRBYFLOAT k 0.5",
			"HINCRBYFLOAT k name 0.5", "ZADD k 1 a 0 b 3 c", "ZINCRBY k -9 a", "ZREM k a", "ZREVRANK k b", "ZSCAN k 0", "ZPOPMAX k 2",
			"ZRANGE k 9 (0 BYSCORE REV LIMIT 1 2 WITHSCORES", "ZREMRANGEBYLEX k [a (c", "ZREMRANGEBYRANK k 1 -1",
		} {
			do(t, &Record{Exists: true, Stored: stored}, command)
		}
	})
}
