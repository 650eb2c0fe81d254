//go:build unix

package fleet

import "syscall"

// ownGroup puts a node into its own process group. So Ctrl-C in the terminal reaches only
// the demo, which then stops the nodes.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
