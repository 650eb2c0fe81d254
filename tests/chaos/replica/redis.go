package main

import (
	"io"
	"log/slog"
	"net"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront"
	"github.com/peercache/peercache/tests/chaos/call"
)

func init() { newer.serveRedis = serveRedis }

func serveRedis(node *cluster.Node, ln net.Listener) (io.Closer, error) {
	pattern, err := redisfront.ParsePattern(call.RedisPattern)
	if err != nil {
		return nil, err
	}
	server, err := redisfront.New(node, redisfront.Options{Patterns: []redisfront.Pattern{pattern}, Logger: slog.Default()})
	if err != nil {
		return nil, err
	}
	go func() { _ = server.Serve(ln) }() // ends with Close; if it ends sooner, the trial's calls fail
	return server, nil
}
