//go:build long && unix

package daemon

import (
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The warning is the library's. It needs a process of its own, since GOMEMLIMIT holds for a whole one.
func TestProcessWarnsOfMemoryThatDoesNotFit(t *testing.T) {
	slow.Programs(t)
	member := startSidecar(t).accepts(t)
	for args, warns := range map[string]bool{"-memory 256MiB": true, "-memory 64MiB": false, "-client -join " + member.line.Gossip: false} {
		p := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, "GOMEMLIMIT=200MiB") }, sidecarArgs(strings.Fields(args)...)...)
		p.accepts(t).signal(t, syscall.SIGTERM)
		p.endsWith(t, exitOK)
		if log := p.stderr.String(); strings.Contains(log, "Memory does not fit: GOMEMLIMIT is 200 MiB") != warns {
			t.Errorf("%s: want a warning: %v\n%s", args, warns, log)
		}
	}
}

func TestProcessSetsItsMemoryLimit(t *testing.T) {
	slow.Programs(t)
	const none = "9.223372036854776e+18"
	for variable, want := range map[string]string{"GOGC=": "3.3554432e+08", "GOGC=100": none, "GOMEMLIMIT=off": none, "GOMEMLIMIT=1000000000": "1e+09"} {
		p := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, "GOGC=", "GOMEMLIMIT=", variable) }, sidecarArgs("-http", "127.0.0.1:0")...)
		if _, rest, _ := strings.Cut(httpGet(t, p.accepts(t), "/metrics"), "\ngo_gc_gomemlimit_bytes "); !strings.HasPrefix(rest, want+"\n") {
			t.Errorf("%s: the limit is %.22q, want %s", variable, rest, want)
		}
	}
}
