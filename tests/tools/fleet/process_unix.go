//go:build unix

package fleet

import (
	"os/exec"
	"syscall"
)

// What differs between systems.
const (
	Command     = "demo-node" // the nodes' program in cmd
	StopsBy     = "SIGTERM"
	KillCommand = "kill -9" // takes a process's ID
)

// prepareLeave returns a function that asks a node to leave. The node gets its own process group. So Ctrl-C in the
// terminal reaches only the demo, which then stops the nodes.
func prepareLeave(cmd *exec.Cmd) (func() error, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return func() error { return cmd.Process.Signal(syscall.SIGTERM) }, nil
}

// SetPaused pauses or resumes a node's process.
func (n *Node) SetPaused(paused bool) error {
	if paused {
		return n.Process.Signal(syscall.SIGSTOP)
	}
	return n.Process.Signal(syscall.SIGCONT)
}
