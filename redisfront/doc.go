// Package redisfront serves the caches of a node to Redis clients, in RESP2 and RESP3, over TCP,
// TLS or a Unix socket, or in memory with [Server.Dial]. A client may connect to any node, and sees the same keys there.
//
// Database N is the cache "redis-N". A [Pattern] puts the keys with one prefix into a cache of
// their own, where Go code sees them too. [The manual] lists the commands, and all differences
// from Redis.
//
// PUBLISH and SUBSCRIBE use the channels of package pubsub, so Go code and Redis clients hear each other.
//
// # Order
//
// Replies come in the order of their commands. Commands on the same key take effect in that order
// too. Commands on different keys may take effect in any order if the client sent them without
// waiting for a reply in between. Any command that has not exactly one key waits for all commands
// before it, and those after it wait for it.
//
// # The way of a command
//
// server.go accepts a connection, and conn.go reads its commands. dispatch.go looks each command up in the
// table of commands.go. A command on keys becomes one step per key in a batch (keys.go), which
// internal/keyspace runs once all buffered input is parsed. errors.go turns failures into replies.
// publish.go and subscribe.go implement the pub/sub commands, and subscriber.go writes messages to a connection.
// confirm.go lets the subscriptions of a pipeline share one wait for the other nodes.
// agreement.go keeps the servers of a cluster from using different patterns for one key.
//
// # Trouble without an error
//
// closing.go records why the server has closed a connection. monitor.go detects clients that do not read, matches.go
// detects patterns that match no key, and rewrites.go and renewals.go detect deleted keys that are written again.
//
// [The manual]: https://github.com/peercache/peercache/blob/main/docs/redis.md
package redisfront
