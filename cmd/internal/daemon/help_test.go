//go:build long

package daemon

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

func TestHelpAndVersionAreCommands(t *testing.T) {
	env := variables("PEERCACHE_BIND", "nonsense")
	for command, flag := range map[string]string{"help": "-h", "version": "-version", "-v": "--version", "help get": "get -h", "help health": "health -h", "help version": "-h"} {
		want := runs(t, exitOK, "peercache", env, strings.Fields(flag)...)
		runs(t, exitOK, want, env, strings.Fields(command)...)
	}
	runs(t, exitOK, "peercache health", env, "help")
	runs(t, exitUsage, "argument 1 is not a flag", env, "stauts")
	runs(t, exitUsage, "argument 3 is not a flag", env, "-http", "9100", "health")
}

// make dist names the release in this way.
func TestVersionNamesTheRelease(t *testing.T) {
	slow.Programs(t)
	out, err := exec.Command("go", "run", "-ldflags", "-X github.com/peercache/peercache/cmd/internal/daemon.release=1.2.3", "../../peercache", "version").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "peercache v1.2.3 go") {
		t.Errorf("%q, error %v", out, err)
	}
}

func TestPortAlone(t *testing.T) {
	c, err := Peercache.parseConfig(strings.Fields("-http 9100 -bind 7950 -peer 7951"), variables())
	if err != nil || c.http != "127.0.0.1:9100" || c.Bind != "127.0.0.1:7950" || c.Peer != "127.0.0.1:7951" {
		t.Errorf("%q, %q and %q, error %v", c.http, c.Bind, c.Peer, err)
	}
	if c, err = Peercache.parseConfig(strings.Fields("-peer 7951 -bind [::1]:7950"), variables()); err != nil || c.Peer != "[::1]:7951" {
		t.Errorf("-peer is %q, error %v, want the host of -bind", c.Peer, err)
	}
}

func TestFlagOfRedisDoesNotShowItsPassword(t *testing.T) {
	const password = "Xq7hunter2"
	for _, args := range []string{"--requirepass " + password, "--requirepass=" + password, "redis-server --requirepass " + password} {
		if out := runs(t, exitUsage, "-h lists the flags", variables(), strings.Fields(args)...); strings.Contains(out, password) {
			t.Errorf("the error has the password: %s", out)
		}
	}
}
