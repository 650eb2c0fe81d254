//go:build long

package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// needSplit is an environment variable. If it is set, the test fails without network
// namespaces.
const needSplit = "CHAOS_NEED_SPLIT"

// TestChaos kills, restarts, stops and cuts apart small clusters, and make chaos does more.
// Nothing may be lost or wrong, and no call may fail that must not. Times are not judged
// here: the simulations do that.
func TestChaos(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	slow.Programs(t)
	goTool, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	args := []string{"-short", "-only", "1 of 7|rolling restart|stop|3:3|reboot of 3$", "-go", goTool}
	if os.Getenv(needSplit) != "" {
		args = append(args, "-need-split")
	}
	var out bytes.Buffer
	status := run(ctx, args, &out, &out)
	t.Log(out.String())
	if status != 0 || !strings.Contains(out.String(), "\n6 trials,") {
		t.Errorf("exit status %d, want 0 after 6 trials", status)
	}
}

func TestBadFlags(t *testing.T) {
	for _, args := range [][]string{{"-x"}, {"y"}, {"-parallel", "0"}, {"-replicas", "1"}, {"-only", "("}, {"-only", "no such trial"}} {
		var out, stderr bytes.Buffer
		if status := run(t.Context(), args, &out, &stderr); status != 2 || stderr.Len() == 0 {
			t.Errorf("%v: exit status %d, %s", args, status, stderr.String())
		}
	}
	var out bytes.Buffer
	if status := run(t.Context(), []string{"-go", "/no/such/go"}, &out, &out); status != 1 || !strings.Contains(out.String(), "FAILED") {
		t.Errorf("no go: exit status %d, %s", status, out.String())
	}
}
