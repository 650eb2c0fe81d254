// Peercache is one node as a process that serves Redis clients. It runs beside each instance of an
// application, in any language.
//
//	peercache -name n1 -bind 127.0.0.1:7946 -http off -redis 127.0.0.1:6380
//	peercache -name n2 -bind 127.0.0.1:7956 -http off -redis unix:/run/peercache.sock -join 127.0.0.1:7946
//
// It has all flags of demo-node, and its HTTP interface, web page and commands "status" and "health". Each flag
// is also an environment variable; -h lists both. docs/reference.md and docs/redis.md are the manual.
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
// answers its clients. A further SIGINT ends the process at once. A further SIGTERM is ignored, and so is SIGHUP.
// With -leave-with-stdin the node
// also leaves when its standard input ends, so that it does not outlive its parent.
//
// The exit status is 0 after an orderly leave, 1 if the start or the leave failed, and 2 for
// wrong flags.
package main

import "github.com/peercache/peercache/cmd/internal/daemon"

func main() { daemon.Peercache.Main() }
