// Demo-node is one peercache node as a process, with an HTTP interface to its sessions and
// caches. It is for trying and testing a cluster. An application does not need it: it uses
// package cluster. Give every node -join, so that it finds the others after a restart:
//
//	demo-node -name n1 -bind 127.0.0.1:7946 -http 127.0.0.1:8080 -join 127.0.0.1:7956
//	demo-node -name n2 -bind 127.0.0.1:7956 -http 127.0.0.1:8081 -join 127.0.0.1:7946
//
// A web page at its HTTP address shows the cluster. The same as text, once or every second:
//
//	demo-node status -http 127.0.0.1:8080 -watch
//
// When a node serves, it prints one line on standard output
//
//	{"name":"n1","gossip":"127.0.0.1:7946","peer":"127.0.0.1:7947","http":"127.0.0.1:8080"}
//
// with its actual addresses, and nothing else. It logs to standard error. Each flag is also
// an environment variable; -h lists both.
//
// After SIGTERM or SIGINT the node hands its entries over and leaves the cluster. Until
// then it answers HTTP, and /readyz says that it is leaving. A further SIGINT ends the
// process at once.
//
// The exit status is 0 after an orderly leave, 1 if the start or the leave failed, and 2
// for wrong flags.
package main

import "github.com/peercache/peercache/cmd/internal/daemon"

func main() { daemon.DemoNode.Main() }
