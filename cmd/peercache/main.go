// Peercache is one node as a process that serves Redis clients. It runs beside each instance of an
// application, in any language.
//
//	peercache -name n1 -bind 127.0.0.1:7946 -http off -redis 127.0.0.1:6380
//	peercache -name n2 -bind 127.0.0.1:7956 -http off -redis unix:/run/peercache.sock -join 127.0.0.1:7946
//
// It has all flags of demo-node, and its HTTP interface, web page and commands "status" and "health". Each flag
// is also an environment variable; -h lists both. The manual has [a reference] and [a page for Redis clients].
//
// The commands get, set, delete, keys, caches, clear and invalidate work on the caches of a running cluster:
//
//	peercache get -join 127.0.0.1:7946 users 42
//
// When the node serves, it prints one line on standard output
//
//	{"name":"n1","gossip":"127.0.0.1:7946","peer":"127.0.0.1:7947","redis":"127.0.0.1:6380"}
//
// with its actual addresses, and nothing else. It logs to standard error. A Redis client that
// connects earlier waits until then.
//
// After SIGTERM or SIGINT the node hands its entries over and leaves the cluster. Until then it
// answers its clients. A further SIGINT ends the process at once. The node ignores a further SIGTERM, SIGHUP, and a closed log pipe.
//
// The exit status is 0 after an orderly leave, 1 if the start or the leave failed, and 2 for
// wrong flags.
//
// # Under systemd
//
// With Type=notify, the node reports readiness when it accepts clients, and extends the unit's timeouts for its data
// directory. It does not wait for -fence or -min-members, or the first node could never start.
//
// # As a child process
//
// So that the node does not outlive its parent, pass -leave-with-stdin, connect a pipe to its standard input, and keep
// reading its standard error. The node leaves when the pipe closes, after up to -leave-timeout to finish joining.
// It obeys SIGTERM but ignores SIGINT, because a terminal also sends SIGINT to the parent, which still needs the node.
//
// Set KillMode=mixed in the parent's systemd unit. The node reports nothing to that unit.
//
// [a reference]: https://github.com/peercache/peercache/blob/main/docs/reference.md
// [a page for Redis clients]: https://github.com/peercache/peercache/blob/main/docs/redis.md
package main

import "github.com/peercache/peercache/cmd/internal/daemon"

func main() { daemon.Peercache.Main() }
