package fleet

import (
	"errors"
	"os/exec"
	"syscall"
)

// Windows cannot send SIGTERM, so the nodes run the program that has -leave-with-stdin.
const (
	Command     = "peercache"
	StopsBy     = "EOF"
	KillCommand = "taskkill /f /pid"
)

// prepareLeave returns a function that asks a node to leave. Ctrl-C does not reach the node's own process group.
func prepareLeave(cmd *exec.Cmd) (func() error, error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{CreationFlags: syscall.CREATE_NEW_PROCESS_GROUP}
	cmd.Args = append(cmd.Args, "-leave-with-stdin")
	stdin, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	return stdin.Close, nil
}

// SetPaused fails on Windows.
func (n *Node) SetPaused(bool) error { return errors.New("pausing a process needs Unix") }
