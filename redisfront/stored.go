package redisfront

import (
	"errors"

	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// Decode returns what a Redis client sees in the bytes that a cache has for a key. The kind is "string" with
// one item, "hash" with fields and values in turn, "set" with its members, or "zset" with members and scores
// in turn. The items share the bytes of stored.
func Decode(stored []byte) (kind string, items [][]byte, err error) {
	items, ok := keyop.Items(stored)
	if !ok {
		return "", nil, errors.New("redisfront: the value is damaged, or has the format of a later version")
	}
	return keyop.TypeOf(stored), items, nil
}
