package redisfront

import (
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/glob"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// nameCost is about what a subscriber's name takes here and in package pubsub, beside twice its bytes.
const nameCost = 256

func costOfName(name string) int { return nameCost + 2*len(name) }

// nameKind indexes subscriber.names.
type nameKind int

const (
	byChannel nameKind = iota
	byPattern
)

// command returns the name of a command for this kind, such as "psubscribe" for "subscribe".
func (k nameKind) command(name string) string {
	if k == byPattern {
		return "p" + name
	}
	return name
}

func asStrings(args [][]byte) []string {
	list := make([]string, len(args))
	for i, arg := range args {
		list[i] = string(arg)
	}
	return list
}

// subscribe is SUBSCRIBE or PSUBSCRIBE. It adds all names or none, and confirms them when all nodes know of them.
func (k nameKind) subscribe(c *conn, args [][]byte) {
	if !c.outsideBlock(k.command("subscribe")) {
		return
	}
	if slices.ContainsFunc(args[1:], k.isKeyspaceEvent) {
		c.reply(c.notServed(k.command("subscribe"), "keyspace notifications, so none would arrive"))
		return
	}
	if c.sub == nil {
		if err := c.startSubscriber(); err != nil {
			c.reply(c.failure(err))
			return
		}
	}
	if c.catchUp(); c.quit {
		return
	}
	s, cost := c.sub, 0
	for _, name := range args[1:] {
		cost += nameCost + 2*len(name)
	}
	if !c.memory.Take(cost) {
		c.reply(c.noMemory())
		return
	}
	names, add := asStrings(args[1:]), s.Add
	if k == byPattern {
		add = s.AddPatterns
	}
	if err := add(c.runner.Context(), names...); err != nil {
		c.memory.Give(cost)
		c.reply(c.failure(err))
		return
	}
	for _, name := range names {
		if _, has := s.names[k][name]; has {
			c.memory.Give(costOfName(name))
		}
		s.names[k][name] = struct{}{}
		c.confirm(k.command("subscribe"), text(name))
	}
}

// unsubscribe is UNSUBSCRIBE or PUNSUBSCRIBE. No message for a name follows its confirmation.
func (k nameKind) unsubscribe(c *conn, args [][]byte) {
	command := k.command("unsubscribe")
	if !c.outsideBlock(command) {
		return
	}
	s, names := c.sub, asStrings(args[1:])
	var has map[string]struct{}
	if s != nil {
		if has = s.names[k]; len(names) == 0 {
			names = slices.Sorted(maps.Keys(has))
		}
		s.remove(k, names)
		if c.catchUp(); c.quit {
			return
		}
	}
	if len(names) == 0 {
		c.confirm(command, resp.Reply{})
	}
	for _, name := range names {
		if _, ok := has[name]; ok {
			delete(has, name)
			c.memory.Give(costOfName(name))
		}
		c.confirm(command, text(name))
	}
}

func (s *subscriber) remove(k nameKind, names []string) {
	if k == byPattern {
		s.RemovePatterns(names...)
	} else {
		s.Remove(names...)
	}
}

// unsubscribeAll is a part of RESET, and confirms nothing.
func (c *conn) unsubscribeAll() {
	for k, names := range c.sub.names {
		c.sub.remove(nameKind(k), slices.Collect(maps.Keys(names)))
	}
	c.catchUp()
	c.forgetNames()
}

func (c *conn) forgetNames() {
	for _, names := range c.sub.names {
		for name := range names {
			c.memory.Give(costOfName(name))
		}
		clear(names)
	}
}

// outsideBlock answers all commands so far. It refuses the command within MULTI, because EXEC has one reply for
// each command, and these have one for each name.
func (c *conn) outsideBlock(command string) bool {
	if c.block != nil {
		c.refuse(c.notServed(command, "it inside MULTI"))
		return false
	}
	c.barrier()
	return true
}

func (c *conn) confirm(command string, name resp.Reply) {
	count := resp.Int(int64(c.sub.count()))
	c.out.BeginPush(3)
	c.out.WriteString(command)
	c.out.Write(&name)
	c.out.Write(&count)
}

// isKeyspaceEvent reports whether a name is meant for the channels on which Redis itself reports changes of keys.
func (k nameKind) isKeyspaceEvent(name []byte) bool {
	begins := string(name[:min(len(name), maxQuoted)])
	if k == byPattern {
		begins = string(glob.Prefix([]byte(begins)))
	}
	wild := k == byPattern && len(begins) < len(name) && strings.HasPrefix(begins, "__key")
	return slices.ContainsFunc([]string{"__keyspace@", "__keyevent@"}, func(events string) bool {
		return strings.HasPrefix(begins, events) || wild && strings.HasPrefix(events, begins)
	})
}

// answersAsSubscriber reports whether it has answered a command. In RESP2 a client cannot tell replies from
// messages, so it may send only a few commands while it has a subscription.
func (c *conn) answersAsSubscriber(cmd *command, args [][]byte) bool {
	if c.out.RESP3 || c.sub.count() == 0 {
		return false
	}
	switch name := cmd.name; name {
	case "subscribe", "psubscribe", "unsubscribe", "punsubscribe", "quit", "reset":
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
