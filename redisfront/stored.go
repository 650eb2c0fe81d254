package redisfront

import (
	"errors"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// Decode parses the bytes that a cache stores for a key into what a Redis client sees. The kind is "string" with
// one item, "hash" with alternating fields and values, "set" with its members, or "zset" with alternating members
// and scores. The items share the bytes of stored.
func Decode(stored []byte) (kind string, items [][]byte, err error) {
	items, ok := keyop.Items(stored)
	if !ok {
		return "", nil, errors.New("redisfront: the value is damaged, or has the format of a later version")
	}
	return keyop.TypeOf(stored), items, nil
}
