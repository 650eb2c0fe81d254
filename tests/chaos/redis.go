package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/peercache/peercache/tests/tools/fleet"
)

// redisClients is the workload for the Redis listener. As with ledgers, busy keys are changed all
// the time, and quiet keys are written at one stage and audited at all later ones.
type redisClients struct {
	callers
	lab         *lab
	kinds       []string // of keys
	busy, quiet []*redisClient
}

// redisClient has its own keys and connections. Only one goroutine may use it at a time.
type redisClient struct {
	keys  []*redisKey
	rng   *rand.Rand
	conns map[*fleet.Node]redis.Conn
}

func newRedisClient(name string, kinds []string) *redisClient {
	return &redisClient{keys: newRedisKeys(name, kinds, 12*len(kinds)), rng: rand.New(rand.NewPCG(rand.Uint64(), 0)), conns: map[*fleet.Node]redis.Conn{}}
}

// redisClientsOf returns the workload with a busy client for each of some kinds of keys.
func redisClientsOf(kinds ...string) func(*lab) workload {
	return func(l *lab) workload {
		w := &redisClients{lab: l, kinds: kinds}
		for i := range kinds {
			w.busy = append(w.busy, newRedisClient(fmt.Sprint("busy", i), kinds))
		}
		return w
	}
}

func (w *redisClients) start(ctx context.Context) {
	for _, c := range w.busy {
		w.repeat(func() bool { return w.step(ctx, c) })
	}
}

// step changes a key through one node, and reads it through another.
func (w *redisClients) step(ctx context.Context, c *redisClient) bool {
	k := c.keys[c.rng.IntN(len(c.keys))]
	return w.onAny(func(n *fleet.Node) bool {
		return w.send(ctx, c, n, func(conn redis.Conn) error { return k.change(conn, c.rng) })
	}) && w.onAny(func(n *fleet.Node) bool { return w.send(ctx, c, n, k.audit) })
}

func (w *redisClients) check(ctx context.Context) {
	fresh := newRedisClient(fmt.Sprint("quiet", len(w.quiet)), w.kinds)
	w.quiet = append(w.quiet, fresh)
	for i := 0; i < quietCalls && w.step(ctx, fresh); i++ {
	}
	for _, list := range [][]*redisClient{w.busy, w.quiet} {
		for _, c := range list {
			w.running.Go(func() { w.audit(ctx, c) }) // ends after its calls
		}
	}
	w.running.Wait()
	if !w.lab.released.has(messages) {
		return
	}
	for _, n := range w.nodes {
		begin := time.Now()
		err := auditMessages(ctx, n, w.nodes)
		w.note(n, len(w.nodes), time.Since(begin), err)
	}
}

// audit reads all keys of a client on every node, and closes its connections.
func (w *redisClients) audit(ctx context.Context, c *redisClient) {
	defer func() {
		for n, conn := range c.conns {
			_ = conn.Close() // its node may be gone
			delete(c.conns, n)
		}
	}()
	for _, n := range w.nodes {
		for _, k := range c.keys {
			if !w.send(ctx, c, n, k.audit) {
				return
			}
		}
	}
}

// send runs commands on a node, and reports whether their results were right.
func (w *redisClients) send(ctx context.Context, c *redisClient, n *fleet.Node, commands func(redis.Conn) error) bool {
	begin := time.Now()
	if c.conns[n] == nil {
		conn, err := dialRedis(ctx, n)
		if err != nil {
			return w.note(n, 1, time.Since(begin), err)
		}
		c.conns[n] = conn
	}
	err := commands(c.conns[n])
	return w.note(n, 1, time.Since(begin), err)
}
