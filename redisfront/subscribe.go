package redisfront

import (
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/redis/feed"
	"github.com/peercache/peercache/internal/redis/glob"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// nameCost estimates the memory overhead of one subscribed channel or pattern, here and in package pubsub. Twice the
// length of its name is charged in addition.
const nameCost = 256

func costOfName(name string) int { return nameCost + 2*len(name) }

// nameKind tells channels, patterns and sharded channels apart. It indexes subscriber.names.
type nameKind feed.Kind

const (
	byChannel = nameKind(feed.Channel)
	byPattern = nameKind(feed.Pattern)
	bySharded = nameKind(feed.Sharded)
)

func asStrings(args [][]byte) []string {
	list := make([]string, len(args))
	for i, arg := range args {
		list[i] = string(arg)
	}
	return list
}

// subscribe implements SUBSCRIBE, PSUBSCRIBE and SSUBSCRIBE. It subscribes to all of the given names or to none.
func (k nameKind) subscribe(c *conn, args [][]byte) {
	command := word(args[0])
	if !c.outsideBlock(command) {
		return
	}
	if slices.ContainsFunc(args[1:], k.isKeyspaceEvent) {
		c.replyAfterChanges(c.notServed(command, "keyspace notifications, so none would arrive"))
		return
	}
	if c.sub == nil {
		if err := c.startSubscriber(); err != nil {
			c.reply(c.failure(err))
			return
		}
	}
	s, cost := c.sub, 0
	for _, name := range args[1:] {
		cost += nameCost + 2*len(name)
	}
	if !c.memory.Take(cost) {
		c.replyAfterChanges(c.noMemory())
		return
	}
	ch := change{command: command, names: asStrings(args[1:]), adds: true, after: s.end()}
	if err := s.feed.Add(c.calls, feed.Kind(k), ch.names); err != nil {
		c.memory.Give(cost)
		c.replyAfterChanges(c.failure(err))
		return
	}
	for _, name := range ch.names {
		if _, has := s.names[k][name]; has {
			c.memory.Give(costOfName(name))
		}
		s.names[k][name] = struct{}{}
		ch.counts = append(ch.counts, s.countFor(k))
	}
	c.confirmLater(ch)
}

// unsubscribe implements UNSUBSCRIBE, PUNSUBSCRIBE and SUNSUBSCRIBE. After the confirmation for a channel or
// pattern, the client gets no more messages for it.
func (k nameKind) unsubscribe(c *conn, args [][]byte) {
	ch := change{command: word(args[0]), names: asStrings(args[1:])}
	if !c.outsideBlock(ch.command) {
		return
	}
	s := c.sub
	var has map[string]struct{}
	if s != nil {
		has = s.names[k]
		if len(ch.names) == 0 {
			ch.names = slices.Sorted(maps.Keys(has))
		}
		s.feed.Remove(feed.Kind(k), ch.names)
		ch.after = s.end()
	}
	if len(ch.names) == 0 {
		ch.counts = []int{s.countFor(k)}
	}
	for _, name := range ch.names {
		if _, ok := has[name]; ok {
			delete(has, name)
			c.memory.Give(costOfName(name))
		}
		ch.counts = append(ch.counts, s.countFor(k))
	}
	c.confirmLater(ch)
}

// countFor returns the subscription count for a confirmation of this kind. Redis counts sharded channels separately from
// channels and patterns.
func (s *subscriber) countFor(k nameKind) int {
	switch {
	case s == nil:
		return 0
	case k == bySharded:
		return len(s.names[bySharded])
	}
	return len(s.names[byChannel]) + len(s.names[byPattern])
}

// unsubscribeAll removes all of the connection's subscriptions for RESET, without sending confirmations.
func (c *conn) unsubscribeAll() {
	for k, names := range c.sub.names {
		c.sub.feed.Remove(feed.Kind(k), slices.Collect(maps.Keys(names)))
	}
	c.catchUp()
	c.forgetNames()
	c.sub.confirmed = 0
}

func (c *conn) forgetNames() {
	for _, names := range c.sub.names {
		for name := range names {
			c.memory.Give(costOfName(name))
		}
		clear(names)
	}
}

// outsideBlock prepares for a SUBSCRIBE or UNSUBSCRIBE by running all queued commands. Inside MULTI it refuses the command
// and returns false, because EXEC has one reply per command, whereas these commands have one per channel.
func (c *conn) outsideBlock(command string) bool {
	if c.block != nil {
		c.refuse(c.notServed(command, "it inside MULTI"))
		return false
	}
	c.barrier()
	return true
}

// isKeyspaceEvent reports whether a channel or pattern is meant to receive Redis's keyspace notifications.
func (k nameKind) isKeyspaceEvent(name []byte) bool {
	if k == bySharded { // Redis sends no keyspace notifications on sharded channels
		return false
	}
	begins := string(name[:min(len(name), maxQuoted)])
	if k == byPattern {
		begins = string(glob.Prefix([]byte(begins)))
	}
	wild := k == byPattern && len(begins) < len(name) && strings.HasPrefix(begins, "__key")
	return slices.ContainsFunc([]string{"__keyspace@", "__keyevent@"}, func(events string) bool {
		return strings.HasPrefix(begins, events) || wild && strings.HasPrefix(events, begins)
	})
}

// answersAsSubscriber handles a command of a subscribed RESP2 client, and reports whether it has replied. Such a client
// cannot tell replies from messages, so it may only subscribe, unsubscribe, PING, QUIT or RESET.
func (c *conn) answersAsSubscriber(cmd *command, args [][]byte) bool {
	if c.out.RESP3 || c.sub.count() == 0 || cmd.flags&changesNames != 0 {
		return false
	}
	switch name := cmd.name; name {
	case "quit", "reset":
		return false
	case "ping":
		if len(args) > 2 {
			c.reply(keyop.WrongArity(name))
		} else {
			c.reply(resp.Array(text("pong"), resp.Bulk(slices.Concat(args[1:]...))))
		}
	default:
		if cmd.subs != nil && len(args) > 1 {
			name += "|" + word(args[1])
		}
		c.reply(errorf("ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context", name))
	}
	return true
}
