package redisfront

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/session"
)

func TestParsePattern(t *testing.T) {
	for text, want := range map[string]string{
		"a*=b,ttl=7d,keep-deleted=1 min": "a*=b,keep-deleted=60000ms,ttl=604800000ms",
		"a*=b,tags=$.user.id":            "a*=b,tags=user.id",
		"a*=b,tags=.user.id":             "a*=b,tags=user.id",
		"a*=b,tags=None":                 "a*=b,tags=none",
		"a:*=b":                          "a:*=b",
		"a*=b,reserve=25%":               "a*=b,reserve=0.25",
		"a*=b,reserve=0":                 "a*=b,reserve=0",
		"*=all":                          "*=all",
		"x=y:*=b":                        "x=y:*=b",
		` "a:* = b, DB=3, keep_deleted=1m, ttl=24h, tags=user.id," `: "a:*=b,db=3,keep-deleted=60000ms,ttl=86400000ms,tags=user.id",
		"v:*=vendure-session-cache":                                  "v:*=vendure-session-cache,tags=user.id",
		"v:*=vendure-session-cache,tags=":                            "v:*=vendure-session-cache,tags=none",
	} {
		for range 2 { // the text form reads as itself
			p, err := ParsePattern(text)
			if p = p.withDefaults(); err != nil || p.text() != want {
				t.Errorf("%q gives %q, %v, want %q", text, p.text(), err, want)
			}
			text = want
		}
	}
	for text, want := range map[string]string{
		"": "form", "a:=b": "form", "a:*": "form", "a*b*=c": "plain prefix", "a?*=c": "plain prefix", "a*=": "cache name",
		"a*=b,db=16": "0 to 15", "a*=b,db=x": "number", "a*=b,ttl=60": "unit", "a*=b,ttl=-1s": "1ms",
		"a*=b,keep-deleted=11m": "10m", "a*=b,colour=red": "keep-deleted", "a*=b,tags=a..b": "user.id",
		"a*=b keep-deleted=1m": "comma", "a*=b,tags=id ttl=1h": "comma", "a*=b,tags=users[0].id": "user.id",
		"a*=b,reserve=50": "0 to 1", "a*=b,reserve=NaN": "0 to 1",
	} {
		if _, err := ParsePattern(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q gives %v, want an error with %q", text, err, want)
		}
	}
}

func TestBadOptions(t *testing.T) {
	var many []string
	for i := range 32 {
		many = append(many, fmt.Sprintf("%d:*=%d", i, i))
	}
	node := startNodes(t, 1)[0]
	for want, o := range map[string]Options{
		"twice":          patterns(t, "a*=a", "a*=b"),
		"of its own":     patterns(t, "a*=a", "b*=a,db=1"),
		"database 3":     patterns(t, "a*=redis-3"),
		"31 patterns":    patterns(t, many...),
		"plain prefix":   {Patterns: []Pattern{{Match: "a", Cache: "a"}}},
		"MaxConnections": {MaxConnections: -1},
		"8192":           {Password: strings.Repeat("p", 8193)},
		"65536":          {MaxCommand: 64},
		"4 times":        {MaxBuffers: 1 << 20},
		"ClientTimeout":  {ClientTimeout: 30 * time.Nanosecond},
		"certificate":    {TLS: new(tls.Config)},
	} {
		if _, err := New(node, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	if _, err := New(nil, Options{}); err == nil {
		t.Error("New accepts no node")
	}
}

func TestJSONTags(t *testing.T) {
	for value, want := range map[string][]string{
		`{"user":{"id":"7"}}`:                      {"7"},
		`{"user": {"id": 12345678901234567890 } }`: {"12345678901234567890"},
		`{"user":{"id":["a\n",1,"",null,[2],{}]}}`: {"a\n", "1"},
		`{"user":{"ID":7}}`:                        nil,
		`{"user":{"id":true}}`:                     nil,
		`{"user":null}`:                            nil,
		`{"user":{"id":7}`:                         nil,
		strings.Repeat(`{"user":`, 100000):         nil,
	} {
		if got := JSONTags("user.id")("k", []byte(value)); !slices.Equal(got, want) {
			t.Errorf("%.50s has the tags %q, want %q", value, got, want)
		}
	}
}

func TestLongestPrefixChoosesTheCache(t *testing.T) {
	f := startOne(t, patterns(t, "a:*=short,ttl=1000h", "a:b:*=long", "*=all,db=1"))
	f.dial().talk(`
		MSET a:1 short a:b:1 long a plain => +OK
		TTL a:1            => :3…
		TTL a:b:1          => :-1
		PEERCACHE.PATTERNS => [a:*=short,ttl=3600000000ms a:b:*=long]
		SELECT 1           => +OK
		SET a:1 all        => +OK
		KEYS *             => [a:1]
		PEERCACHE.PATTERNS => [*=all,db=1]`)
	for _, want := range [][3]string{{"short", "1", "short"}, {"long", "1", "long"}, {"redis-0", "a", "plain"}, {"all", "a:1", "all"}} {
		if got, err := f.cache(want[0]).Get(t.Context(), want[1]); string(got) != want[2] {
			t.Errorf("the cache %s has %q, %v", want[0], got, err)
		}
	}
}

func TestGoAndRedisClientsShareSessions(t *testing.T) {
	nodes := startNodes(t, 2)
	c := serve(t, nodes[0], patterns(t, "v:*="+session.DefaultName+",keep-deleted=10m")).dial()
	sessions, err := session.New(nodes[1], session.Options{})
	if err != nil {
		t.Fatal(err)
	}
	const set = `SET v:t {"token":"t","user":{"id":7}} EX 99999 => +OK`
	c.talk(set)
	if s, _, err := sessions.Lookup(t.Context(), "t"); err != nil || s.User.ID.String() != "7" {
		t.Fatalf("Go reads %+v, %v", s, err)
	}
	if err := sessions.Store(t.Context(), session.CachedSession{Token: "go"}); err != nil {
		t.Fatal(err)
	}
	if err := sessions.DeleteUser(t.Context(), "7"); err != nil {
		t.Fatal(err)
	}
	c.talk("GET v:t => nil \n" + set + "\n GET v:t => nil \n" + `GET v:go => {…"token":"go"…}`)
}

func TestClearAndInvalidate(t *testing.T) {
	a, b := startTwo(t, patterns(t, "c:*=c,tags=tags", "c:d:*=d"))
	a.talk(`
		MSET c:1 {"tags":["x","y"]} c:2 {"tags":"z"} c:3 v c:d:1 v k v => +OK
		EXPIRE c:1 99999             => :1
		RENAME c:1 c:4               => +OK
		PEERCACHE.INVALIDATE c:* y w => +OK
		PEERCACHE.INVALIDATE c:* ""  => -ERR a tag is empty
		PEERCACHE.INVALIDATE c: y    => -ERR unknown pattern 'c:'…
		PEERCACHE.CLEAR *            => -ERR unknown pattern '*'…`)
	b.talk("EXISTS c:4 => :0 \n DBSIZE => :4 \n PEERCACHE.CLEAR c:* => +OK")
	a.talk("EXISTS c:2 c:3 => :0 \n DBSIZE => :2 \n SELECT 1 => +OK \n PEERCACHE.CLEAR c:* => -ERR unknown pattern…")
}

// After "log out everywhere" the user logs in again. That SET is no late write of a deleted key.
func TestNewKeyWithAnInvalidatedTagIsAnError(t *testing.T) {
	a, b := startTwo(t, patterns(t, "s:*=s,keep-deleted=1m,tags=user"))
	a.talk(`
		SET s:out {"user":7}        => +OK
		DEL s:out                   => :1
		PEERCACHE.INVALIDATE s:* 7  => +OK`)
	b.talk(`
		SET s:new {"user":7}        => -DELETED nothing was stored…
		SET s:out {"user":7}        => +OK
		SET s:other {"user":8}      => +OK
		EXISTS s:new s:out s:other  => :1`)
}
