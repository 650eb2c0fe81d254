package redisfront

import (
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/glob"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// redisVersion is the Redis whose replies these are. Clients choose their commands by it.
	redisVersion = "7.0.15"
	// evictionPolicy tells clients that a full node may evict any key.
	evictionPolicy = "allkeys-lru"
)

// info describes this node. Its keyspace section is empty, because a count would list all keys of
// the cluster.
func (c *conn) info(args [][]byte) resp.Reply {
	all := len(args) == 1 || hasOption(args[1:], "all") || hasOption(args[1:], "default") || hasOption(args[1:], "everything")
	var b []byte
	section := func(name string, fields ...any) {
		if !all && !hasOption(args[1:], name) {
			return
		}
		if len(b) > 0 {
			b = append(b, "\r\n"...)
		}
		b = fmt.Appendf(b, "# %s\r\n", name)
		for field := range slices.Chunk(fields, 2) {
			b = fmt.Appendf(b, "%s:%v\r\n", field[0], field[1])
		}
	}
	s, node, port := c.Stats(), c.node.Stats(), 0
	if tcp, ok := c.socket.LocalAddr().(*net.TCPAddr); ok {
		port = tcp.Port
	}
	section("Server", "redis_version", redisVersion, "server_name", "peercache", "redis_mode", "standalone", "arch_bits", strconv.IntSize,
		"process_id", os.Getpid(), "tcp_port", port, "uptime_in_seconds", int64(time.Since(c.started).Seconds()))
	section("Clients", "connected_clients", s.Connections, "maxclients", c.o.MaxConnections, "blocked_clients", 0)
	section("Memory", "used_memory", node.Store.Bytes, "maxmemory", node.Store.Budget, "maxmemory_policy", evictionPolicy, "mem_clients_normal", s.Buffered)
	section("Persistence", "loading", 0, "aof_enabled", 0)
	hits, misses := c.reads(&node)
	section("Stats", "keyspace_hits", hits, "keyspace_misses", misses, "total_connections_received", s.Accepted, "total_commands_processed", s.Commands,
		"rejected_connections", s.Errors[causeNames[causeConnections]], "total_error_replies", s.ErrorReplies)
	section("Replication", "role", "master", "connected_slaves", 0)
	section("Cluster", "cluster_enabled", 0)
	own := []any{"peercache_node", node.Name, "peercache_members", node.Members, "peercache_refused_auths", s.RefusedAuths, "peercache_refused_deleted", s.RefusedDeleted}
	for _, name := range causeNames {
		own = append(own, "peercache_errors_"+name, s.Errors[name])
	}
	section("Peercache", own...)
	section("Keyspace")
	return resp.Reply{Type: resp.TypeText, Bytes: b}
}

// reads counts this node's reads of the server's caches. These include the reads of Go code, and
// those of commands such as INCR.
func (s *Server) reads(node *cluster.Stats) (hits, misses uint64) {
	add := func(name string) {
		for _, c := range []cluster.CacheStats{node.Caches[name], node.Unwritten[name]} {
			hits, misses = hits+c.HitsOwned+c.HitsNear+c.HitsPeer, misses+c.Misses
		}
	}
	for db := range databases {
		add(databaseCache(db))
	}
	for _, p := range s.patterns {
		add(p.Cache)
	}
	return hits, misses
}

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

// served returns the names of the commands that work.
func (s *Server) served() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.commands)), func(name string) bool { return !s.commands[name].isServed() })
}

// describe is COMMAND.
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

// description returns the name, the arity and the places of the keys. The other fields are empty.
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
