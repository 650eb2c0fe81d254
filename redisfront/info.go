package redisfront

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// redisVersion is the Redis version that the server reports and imitates. Clients choose their commands by it.
	redisVersion = "7.0.15"
	// evictionPolicy tells clients that a full node may evict any key.
	evictionPolicy = "allkeys-lru"
)

// info implements INFO. It describes this node, except that the section Keyspace counts the keys of the whole cluster.
// A figure that the node does not know is left out.
func (c *conn) info(args [][]byte) resp.Reply {
	all := len(args) == 1 || hasOption(args[1:], "all") || hasOption(args[1:], "default") || hasOption(args[1:], "everything")
	wanted := func(name string) bool { return all || hasOption(args[1:], name) }
	var keyspace []any
	var counted bool
	if wanted("Keyspace") { // count first, because counting frees expired keys and so changes other figures
		keyspace, counted = c.keyspaceFields()
	}
	var b []byte
	section := func(name string, fields ...any) {
		if !wanted(name) {
			return
		}
		if len(b) > 0 {
			b = append(b, "\r\n"...)
		}
		b = fmt.Appendf(b, "# %s\r\n", name)
		for field := range slices.Chunk(fields, 2) {
			if field[1] != nil {
				b = fmt.Appendf(b, "%s:%v\r\n", field[0], field[1])
			}
		}
	}
	s, node := c.counters(), c.node.Stats()
	var port any
	if tcp, ok := c.socket.LocalAddr().(*net.TCPAddr); ok {
		port = tcp.Port
	}
	section("Server", "redis_version", redisVersion, "server_name", "peercache", "redis_mode", "standalone", "arch_bits", strconv.IntSize,
		"process_id", os.Getpid(), "tcp_port", port, "uptime_in_seconds", int64(time.Since(c.started).Seconds()))
	section("Clients", "connected_clients", s.Connections, "maxclients", c.o.MaxConnections, "blocked_clients", 0) // no command blocks
	section("Memory", "used_memory", node.Store.Bytes, "used_memory_human", humanBytes(node.Store.Bytes),
		"maxmemory", node.Store.Budget, "maxmemory_human", humanBytes(node.Store.Budget), "maxmemory_policy", evictionPolicy)
	section("Persistence", "loading", 0, "aof_enabled", 0)
	sum := c.sumOfCaches(&node)
	var expired, evicted any
	if !node.Client { // a client-only node stores no keys
		expired, evicted = sum.Expired, sum.Evictions
	}
	var channels, patterns, sharded, backlog, maxBacklog any
	if c.hasBus.Load() { // INFO alone must not make a client-only node open its pub/sub bus
		bus := c.bus().Stats()
		channels, patterns, sharded = bus.Channels, bus.Patterns, bus.ShardedChannels
		backlog, maxBacklog = bus.Buffered, bus.MaxBuffered
	}
	section("Stats", "keyspace_hits", sum.HitsOwned+sum.HitsNear+sum.HitsPeer, "keyspace_misses", sum.Misses, "expired_keys", expired, "evicted_keys", evicted,
		"pubsub_channels", channels, "pubsub_patterns", patterns, "pubsubshard_channels", sharded,
		"total_connections_received", s.Accepted, "total_commands_processed", s.Commands,
		"rejected_connections", s.Errors[causeNames[causeConnections]], "total_error_replies", s.ErrorReplies)
	section("Replication", "role", "master", "connected_slaves", 0)
	section("Cluster", "cluster_enabled", 0)
	own := []any{
		"peercache_node", node.Name, "peercache_members", node.Members, "peercache_buffered_bytes", s.Buffered,
		"peercache_pubsub_buffered_bytes", backlog, "peercache_pubsub_buffered_limit_bytes", maxBacklog,
		"peercache_refused_auths", s.RefusedAuths, "peercache_refused_deleted", s.RefusedDeleted,
	}
	for _, name := range causeNames {
		own = append(own, "peercache_errors_"+name, s.Errors[name])
	}
	section("Peercache", own...)
	if counted { // an empty section would say that there is no key
		section("Keyspace", keyspace...)
	}
	return resp.Reply{Type: resp.TypeText, Bytes: b}
}

// humanBytes formats a size as Redis's INFO does, such as "1.50M".
func humanBytes(n int64) string {
	size, unit := float64(n), 0
	for ; size >= 1024 && unit < 4; unit++ {
		size /= 1024
	}
	if unit == 0 {
		return fmt.Sprintf("%dB", n)
	}
	return fmt.Sprintf("%.2f%c", size, "BKMGT"[unit])
}

// caches returns the names of the server's caches, and the database of each.
func (s *Server) caches() (names []string, dbs []int) {
	for _, p := range s.patterns {
		names, dbs = append(names, p.Cache), append(dbs, p.DB)
	}
	for db := range databases {
		if !slices.ContainsFunc(s.patterns, func(p Pattern) bool { return p.DB == db && p.prefix() == "" }) {
			names, dbs = append(names, databaseCache(db)), append(dbs, db)
		}
	}
	return names, dbs
}

// sumOfCaches adds up this node's statistics for the server's caches. Hits and misses include the reads of
// Go code, and the reads within commands such as INCR.
func (s *Server) sumOfCaches(node *cluster.Stats) (sum cluster.CacheStats) {
	names, _ := s.caches()
	for _, name := range names {
		for _, c := range []cluster.CacheStats{node.Caches[name], node.Unwritten[name]} {
			sum.HitsOwned, sum.HitsNear, sum.HitsPeer = sum.HitsOwned+c.HitsOwned, sum.HitsNear+c.HitsNear, sum.HitsPeer+c.HitsPeer
			sum.Misses, sum.Expired, sum.Evictions = sum.Misses+c.Misses, sum.Expired+c.Expired, sum.Evictions+c.Evictions
		}
	}
	return sum
}
