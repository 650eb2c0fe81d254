// Package daemon is one node as a process. It is the code of cmd/demo-node.
//
// # The way of a request
//
//   - limits.go bounds connections and memory.
//   - server.go checks a request (guard.go), finds its handler (path.go), and answers errors (problem.go).
//   - sessions.go, caches.go, many.go and status.go are the handlers.
//   - body.go reads a request's body.
//   - names.go bounds how many caches clients can create.
//
// # The process
//
//   - run.go starts and ends it, and node.go starts the node.
//   - options.go lists the flags, config.go reads them, and values.go and units.go parse their values.
//   - typos.go warns of settings that are probably mistyped.
//   - watch.go is "demo-node status".
//   - secrets.go reads the cluster's secrets.
package daemon

import (
	"os"
	"os/signal"
	"syscall"
)

// Main runs the program, and ends the process.
func Main() {
	signals := make(chan os.Signal, 2) // the first starts the leave, the second ends the process
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	os.Exit(run(os.Args[1:], os.Getenv, os.Stdout, os.Stderr, signals))
}
