//go:build long && unix

package daemon

import (
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
)

// The unit's timeouts know nothing of -data-wait, or of how much there is to save.
func TestProcessAsksSystemdForTime(t *testing.T) {
	slow.Programs(t)
	systemd, variable := supervisor(t)
	args := sidecarArgs("-data-dir", t.TempDir(), "-data-wait", "1h", "-leave-timeout", "10m")
	p := startAs(t, Peercache, func(cmd *exec.Cmd) { cmd.Env = append(cmd.Env, variable) }, args...)
	wantNotice := func(want string) {
		t.Helper()
		if got := nextNotice(systemd); got != want {
			t.Fatalf("systemd was told %q, want %q", got, want)
		}
	}
	wantMoreThan := func(least time.Duration) {
		t.Helper()
		got := nextNotice(systemd)
		micros, err := strconv.ParseInt(strings.TrimPrefix(got, "EXTEND_TIMEOUT_USEC="), 10, 64)
		if err != nil || micros <= least.Microseconds() {
			t.Fatalf("systemd was told %q, want more time than %v", got, least)
		}
	}
	wantMoreThan(time.Hour)
	wantNotice("READY=1")
	p.signal(t, syscall.SIGTERM)
	wantNotice("STOPPING=1")
	wantMoreThan(10 * time.Minute)
	p.endsWith(t, exitOK)
}
