package compat

import (
	"os/exec"
	"syscall"
)

// endWithParent ends the process also if the tests are killed or time out, when no cleanup runs.
func endWithParent(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
