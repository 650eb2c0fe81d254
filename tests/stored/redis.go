package main

import (
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront"
)

func init() { writers = append(writers, writeRedis) }

// likeACollection is a string that begins as a stored hash does, so it must be escaped.
const likeACollection = "\xffpcr\x00\xc1\x01h"

func openRedis(n *cluster.Node) (*redisfront.Server, error) {
	pattern, err := redisfront.ParsePattern("sess:*=sess,keep-deleted=10m,tags=user,reserve=0.05")
	if err != nil {
		return nil, err
	}
	return redisfront.New(n, redisfront.Options{Patterns: []redisfront.Pattern{pattern}})
}

// doRedis sends a command whose words are separated by blanks.
func doRedis(conn redis.Conn, command string) (any, error) {
	words := strings.Split(command, " ")
	return conn.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
}

func writeRedis(_ context.Context, n *cluster.Node, _ *manifest) error {
	server, err := openRedis(n)
	if err != nil {
		return err
	}
	defer server.Close()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	go func() { _ = server.Serve(ln) }() // ends with Close; if it ends sooner, the commands fail
	conn, err := redis.Dial("tcp", ln.Addr().String())
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, command := range []string{
		"SET string é EX 3600", "SET escaped " + likeACollection, "INCRBY counter 41", "INCRBYFLOAT float 0.5",
		"HSET hash f 1 g 2 gone 3", "HDEL hash gone", "HINCRBY hash g 5", "SADD set a b", "ZADD sorted 2.5 b -inf a 2.5 c",
		"SET deleted 1", "DEL deleted",
		`SET sess:ada {"user":"ada"}`, `SET sess:bob {"user":"bob"}`, "PEERCACHE.INVALIDATE sess:* bob", "SET sess:out {}", "DEL sess:out",
		"SELECT 1", "SET string other",
	} {
		if _, err := doRedis(conn, command); err != nil {
			return fmt.Errorf("%q: %w", command, err)
		}
	}
	return nil
}
