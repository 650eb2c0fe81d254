package main

import (
	"context"
	"fmt"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// auditMessages publishes on every node. A subscriber at one node must get all messages, in order.
func auditMessages(ctx context.Context, at *fleet.Node, nodes []*fleet.Node) error {
	const channel = "news"
	conn, err := dialRedis(ctx, at)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := conn.Do("SUBSCRIBE", channel); err != nil {
		return err
	}
	for _, from := range nodes {
		sent := "from \x00\xff" + from.Name
		if err := publish(ctx, from, channel, sent); err != nil {
			return err
		}
		got, err := redis.Strings(conn.Receive())
		if err != nil {
			return fmt.Errorf("%w: the message from %s: %w", errLost, from.Name, err)
		}
		if len(got) != 3 || got[1] != channel || got[2] != sent {
			return fmt.Errorf("%w: got %q, want the message %q", errWrong, got, sent)
		}
	}
	return nil
}

func publish(ctx context.Context, n *fleet.Node, channel, message string) error {
	conn, err := dialRedis(ctx, n)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Do("PUBLISH", channel, message)
	return err
}

func dialRedis(ctx context.Context, n *fleet.Node) (redis.Conn, error) {
	return redis.DialContext(ctx, "tcp", n.Redis, redis.DialReadTimeout(15*time.Second), redis.DialWriteTimeout(15*time.Second))
}
