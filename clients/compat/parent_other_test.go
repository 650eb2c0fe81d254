//go:build !linux

package compat

import "os/exec"

// endWithParent does nothing: only Linux signals a process when its parent dies.
func endWithParent(*exec.Cmd) {}
