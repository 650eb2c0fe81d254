package compat

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

var messageForms = []string{
	"SUBSCRIBE key+", "SUBSCRIBE key", "PSUBSCRIBE glob+", "UNSUBSCRIBE key+", "PUNSUBSCRIBE glob+", "UNSUBSCRIBE", "PUNSUBSCRIBE",
	"PUBLISH key value", "PUBLISH key value", "PUBLISH key value", "PUBLISH key value", "PUBLISH key value",
	"PUBSUB CHANNELS glob?", "PUBSUB NUMSUB key? key?", "PUBSUB NUMPAT", "PUBSUB JUNK",
	"SSUBSCRIBE key+", "SSUBSCRIBE key", "SUNSUBSCRIBE key+", "SUNSUBSCRIBE", "SPUBLISH key value", "SPUBLISH key value", "SPUBLISH key value",
	"PUBSUB SHARDCHANNELS glob?", "PUBSUB SHARDNUMSUB key? key?",
	"PING value?", "SET key value", "GET key", "CLIENT GETNAME", "JUNK",
}

// TestDifferentialMessages has four connections to two nodes, and four to Redis. One of them sends random
// commands. Then each must have got the same frames as its twin.
func TestDifferentialMessages(t *testing.T) {
	t.Parallel()
	for _, protocol := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", protocol), func(t *testing.T) {
			t.Parallel()
			redis, nodes := startRedis(t), startPair(t)
			ours, theirs := dialAll(t, protocol, nodes.a, nodes.b, nodes.a, nodes.b), dialAll(t, protocol, redis, redis, redis, redis)
			referees := dialAll(t, protocol, nodes.a, nodes.b)
			g := generator{Rand: rand.New(rand.NewPCG(*firstSeed, uint64(protocol))), protocol: protocol}
			var steps []step
			for range 30 * *seeds {
				s := g.messageStep()
				steps = append(steps, s)
				for i := range ours {
					var commands []command
					if i == 0 {
						commands = s.commands
					}
					at := (s.node + i) % len(ours)
					if got, want := frames(t, ours[at], commands), frames(t, theirs[at], commands); !slices.Equal(got, want) {
						t.Fatalf("%sconnection %c differs\npeercache: %v\nRedis:     %v", transcript(steps[max(0, len(steps)-10):]), 'a'+at, got, want)
					}
					if i == 0 {
						awaitOtherNode(t, referees)
					}
				}
			}
		})
	}
}

// awaitOtherNode returns when each node has all that the other has sent. UNSUBSCRIBE does not wait for that, and
// PUBLISH only briefly, which a busy machine may exceed.
func awaitOtherNode(t *testing.T, conns []*conn) {
	t.Helper()
	for _, c := range conns {
		frames(t, c, lines("PUBSUB NUMPAT"))
	}
}

// messageStep returns a pipeline. Only the first two connections subscribe.
func (g generator) messageStep() step {
	s := step{node: g.IntN(4), pipeline: true}
	switch n := g.IntN(20); {
	case n == 0:
		s.commands = []command{newCommand("RESET"), hello(g.protocol), newCommand("JUNK")}
	case n == 1 && s.node >= 2:
		s.commands = []command{newCommand("MULTI"), g.fill("PUBLISH key value"), g.fill("SET key value"), g.fill("SPUBLISH key value"), newCommand("EXEC")}
	case n == 2 && s.node >= 2:
		script := "for i = 2, #ARGV do redis.call('publish', ARGV[i], ARGV[1]) end return redis.pcall('publish', unpack(ARGV, 2))"
		script = strings.Replace(script, "publish", "spublish", g.IntN(3))
		s.commands = []command{newCommand(append([]string{pick(g, []string{"EVAL", "EVAL", "EVAL_RO"}), script, "0"}, g.expand("value key+")...)...)}
	default:
		for range 1 + g.IntN(4) {
			c := g.spoil(g.fill(pick(g, messageForms)))
			for i, arg := range c.args {
				if arg == "*" { // only here it matches the empty channel too
					c.args[i] = "**"
				}
			}
			if s.node < 2 || !strings.HasSuffix(c.like, "SUBSCRIBE") {
				s.commands = append(s.commands, c)
			}
		}
	}
	return s
}

func dialAll(t *testing.T, protocol int, addrs ...string) (conns []*conn) {
	t.Helper()
	for _, addr := range addrs {
		c, err := dial(addr, protocol)
		check(t, err)
		t.Cleanup(func() { _ = c.Close() })
		conns = append(conns, c)
	}
	return conns
}

// frames sends the commands, and returns all that arrives before the reply to a PING behind them. It sorts what has no
// order in Redis: the messages for the patterns that match one channel, the names of a bare UNSUBSCRIBE, and lists of channels.
func frames(t *testing.T, c *conn, commands []command) (texts []string) {
	t.Helper()
	const mark = "the end of the step"
	got, err := c.send(append(slices.Clone(commands), newCommand("PING", mark))...)
	for err == nil && !strings.Contains(got[len(got)-1].String(), mark) {
		var r reply
		r, err = c.read()
		got = append(got, r)
	}
	check(t, err)
	var run []string // of frames that may come in any order
	runOf := ""
	for _, r := range got {
		group, text := "", r.String()
		switch first := append(r.items, reply{})[0].text; {
		case first == "server": // HELLO
			text = normal(newCommand("HELLO"), r).String()
		case first == "pmessage":
			group = fmt.Sprint(r.items[2:])
		case strings.HasSuffix(first, "unsubscribe"):
			group, text = first, fmt.Sprintf("%c%v", r.kind, r.items[:2])
			texts = append(texts, r.items[2].String())
		case r.kind == '*' && first != "message" && first != "smessage" && first != "pong" && !slices.ContainsFunc(r.items, func(r reply) bool { return r.kind != '$' }):
			text = fmt.Sprint(sorted(r.items, 1))
		}
		if group == "" || group != runOf {
			slices.Sort(run)
			texts, run = append(texts, run...), nil
		}
		run, runOf = append(run, text), group
	}
	return append(texts, run...)
}

func TestGoRedisMessages(t *testing.T) {
	t.Parallel()
	p, ctx := startPair(t), t.Context()
	subscription := newClient(t, p.b).Subscribe(ctx, "news")
	defer subscription.Close()
	_, err := subscription.ReceiveTimeout(ctx, patience) // the confirmation
	check(t, err)
	pipeline := newClient(t, p.a).Pipeline()
	const count = 2000
	for i := range count {
		pipeline.Publish(ctx, "news", i)
	}
	_, err = pipeline.Exec(ctx)
	check(t, err)
	for i := range count {
		got, err := subscription.ReceiveTimeout(ctx, patience)
		if want := fmt.Sprintf("Message<news: %d>", i); fmt.Sprint(got) != want {
			t.Fatalf("got %v, error %v, want %s", got, err, want)
		}
	}
	check(t, subscription.Ping(ctx))
	if got, err := subscription.ReceiveTimeout(ctx, patience); !strings.HasPrefix(fmt.Sprint(got), "Pong") {
		t.Errorf("got %v, error %v, want a pong", got, err)
	}
}
