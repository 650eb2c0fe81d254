//go:build long

package fleet

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/peercache/peercache/tests/tools/testutil"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Programs that do not behave like a node return errors, and are killed.
func TestProcessMistakes(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	sh, err := exec.LookPath("sh")
	if err != nil {
		t.Skip(err)
	}
	f := &Fleet{dir: t.TempDir()}
	defer f.KillAll()
	script := func(ctx context.Context, text string) (*Node, error) {
		log := filepath.Join(t.TempDir(), "log")
		n, err := start(ctx, log, sh, "-c", "echo $$ >&2; "+text)
		if err == nil {
			f.nodes = append(f.nodes, n)
		} else if pid, _ := os.ReadFile(log); exec.Command(sh, "-c", "kill -0 "+string(pid)).Run() == nil {
			t.Errorf("the process still runs after %v", err)
		}
		return n, err
	}
	ctx := context.Background()
	if _, err := script(ctx, "exit 1"); err == nil {
		t.Error("a start without a line returned no error")
	}
	if _, err := script(ctx, "echo hello; exec sleep 60"); err == nil || !strings.Contains(err.Error(), "hello") {
		t.Errorf("error %v", err)
	}
	short, cancel := context.WithTimeout(ctx, 100*time.Millisecond)
	defer cancel()
	if _, err := script(short, "exec sleep 60"); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v", err)
	}
	n, err := script(ctx, `trap 'exit 3' TERM; echo '{"name":"x"}'; while :; do sleep 0.01; done`)
	if err != nil || n.Name != "x" {
		t.Fatalf("%+v, error %v", n, err)
	}
	if err := f.Stop(ctx, n); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("error %v", err)
	}
	if err := f.Stop(ctx, n); err == nil {
		t.Error("the second Stop returned no error")
	}
	n, err = script(ctx, `trap '' TERM; echo '{}'; while :; do sleep 0.01; done`)
	if err != nil {
		t.Fatal(err)
	}
	short, cancel = context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if err := f.Stop(short, n); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("error %v", err)
	}
	f.KillAll()
	select {
	case <-n.Ended:
	default:
		t.Error("a program survived KillAll")
	}
}

// Programs that were written for earlier releases may compare nodes, or use them as keys.
func TestNodeIsComparable(t *testing.T) {
	leave := func() error { return nil }
	n := Node{Name: "a", askToLeave: &leave}
	seen := map[Node]bool{n: true}
	if !seen[n] {
		t.Error("a node differs from its copy")
	}
}
