package redisfront

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/redis/glob"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

func (c *conn) config(args [][]byte) resp.Reply {
	if word(args[1]) == "help" {
		return help("CONFIG", "GET <pattern>")
	}
	settings := []any{
		"databases", databases, "maxclients", c.o.MaxConnections, "maxmemory", c.node.Stats().Store.Budget, "maxmemory-policy", evictionPolicy,
		"proto-max-bulk-len", c.o.MaxCommand, "timeout", 0, "save", "", "appendonly", "no", "cluster-enabled", "no",
		"notify-keyspace-events", "", "replica-read-only", "yes", "slave-read-only", "yes",
	}
	reply := resp.Reply{Type: resp.TypeMap}
	for setting := range slices.Chunk(settings, 2) {
		name := fmt.Append(nil, setting[0])
		if slices.ContainsFunc(args[2:], func(pattern []byte) bool { return glob.Match([]byte(word(pattern)), name) }) {
			reply.Items = append(reply.Items, resp.Bulk(name), text(fmt.Sprint(setting[1])))
		}
	}
	return reply
}

// served returns the sorted names of the supported commands.
func (s *Server) served() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.commands)), func(name string) bool { return !s.commands[name].isServed() })
}

// describe implements the Redis command COMMAND and its subcommands.
func (c *conn) describe(args [][]byte) resp.Reply {
	sub, names := "info", c.served()
	if len(args) > 1 {
		sub = word(args[1])
	}
	var items []resp.Reply
	switch {
	case sub == "count":
		return resp.Int(int64(len(names)))
	case sub == "docs":
		return resp.Reply{Type: resp.TypeMap}
	case sub == "help":
		return help("COMMAND", "COUNT", "LIST", "INFO [<name> ...]")
	case sub == "list":
		for _, name := range names {
			items = append(items, text(name))
		}
	case len(args) > 2+len(c.commands):
		return c.tooLarge(fmt.Sprintf("COMMAND INFO may have %d names", len(c.commands)))
	case len(args) > 2:
		for _, name := range args[2:] {
			items = append(items, c.lookup(name).description())
		}
	default:
		for _, name := range names {
			items = append(items, c.commands[name].description())
		}
	}
	return resp.Array(items...)
}

// description returns a command's entry for COMMAND INFO: its name, arity and key positions. The other fields are empty.
func (c *command) description() resp.Reply {
	if !c.isServed() {
		return resp.Reply{}
	}
	var first, last, step int64
	switch _, one := keyop.Lookup([]byte(c.name)); {
	case strings.HasPrefix(c.name, "mset"):
		first, last, step = 1, -1, 2
	case slices.Contains([]string{"del", "unlink", "exists", "touch", "mget", "watch"}, c.name):
		first, last, step = 1, -1, 1
	case c.name == "rename":
		first, last, step = 1, 2, 1
	case one:
		first, last, step = 1, 1, 1
	}
	none := resp.Reply{Type: resp.TypeSet}
	return resp.Array(text(c.name), resp.Int(int64(c.arity)), none, resp.Int(first), resp.Int(last), resp.Int(step), none, none, none, none)
}
