//go:build unix

package compat

import (
	"strconv"
	"testing"
)

// The script pauses node B for 4 s, which is long enough for a failover.
func TestSocketIOLosesNothingInAPause(t *testing.T) {
	t.Parallel()
	needNode(t)
	onlyPeercache(t)
	a := startNode(t, []string{"-name", "a"})
	b := startNode(t, []string{"-name", "b", "-join", a.Gossip})
	pair{a: a.Redis, b: b.Redis}.expect(t, "ok", "node", "node/socket-io-pause.js", strconv.Itoa(b.process.Pid))
}
