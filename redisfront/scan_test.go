package redisfront

import (
	"strings"
	"testing"
)

func TestBadScan(t *testing.T) {
	c := startOne(t, Options{}).dial()
	c.talk(`
		SCAN x                    => -ERR invalid cursor
		SCAN 18446744073709551615 => -ERR invalid cursor
		SCAN 0 COUNT 0            => -ERR syntax error
		SCAN 0 COUNT x            => -ERR value is not an integer or out of range
		SCAN 0 MATCH              => -ERR syntax error
		SCAN 0 COLOUR red         => -ERR syntax error
		SCAN 0 COUNT 9223372036854775807           => [0 []]
		SET ` + strings.Repeat("a", 4000) + ` v    => +OK
		KEYS ` + strings.Repeat("*a", 500) + `b    => []
		KEYS ` + strings.Repeat("*a", 1000) + `    => -TOOLARGE a pattern may have 1024 bytes`)
}

func TestDatabasesAreSeparate(t *testing.T) {
	a, b := startTwo(t, patterns(t, "p:*=p0", "p:*=p1,db=1"))
	a.talk(`
		MSET k 0 p:k 0 => +OK
		SELECT 1       => +OK
		MSET k 1 p:k 1 => +OK
		SELECT 16      => -ERR DB index is out of range
		SELECT one     => -ERR value is not an integer or out of range`)
	b.talk(`
		MGET k p:k    => [0 0]
		FLUSHDB LATER => -ERR syntax error
		FLUSHDB ASYNC => +OK
		MGET k p:k    => [nil nil]`)
	a.talk("MGET k p:k => [1 1]")
	b.talk("FLUSHALL => +OK")
	a.talk("MGET k p:k => [nil nil]")
}
