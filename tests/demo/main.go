// Demo starts three nodes as processes and tells the story of a shop's sessions on them. It
// checks every answer. Then, in a terminal, it starts three more and prints the address of their web
// page. With -up it does only that.
//
//	go run ./tests/demo
//	go run ./tests/demo -up
//
// It needs only Go. It builds cmd/demo-node (on Windows cmd/peercache) into a temporary directory, uses free ports,
// and leaves no process and no file behind. The exit status is 0 if every answer was right,
// 1 if not, and 2 for wrong flags.
//
// # Files
//
//   - story.go has the steps of the story, and plays the first and the last.
//   - changes.go has the steps in which one node changes something that all must see.
//   - late.go has a request that is too late.
//   - join.go and crash.go have the steps in which nodes come and go while clients call the others.
//   - reboot.go stops all nodes at once.
//   - local.go has the step with a local cache.
//   - calls.go has the calls that all steps use, each with its only right answer.
//   - sessions.go reads the sessions of a real shop.
//   - up.go is the flag -up.
//   - screen.go prints.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/peercache/peercache/tests/tools/fleet"
)

const (
	// storyTimeout ends the story if a node hangs.
	storyTimeout = 5 * time.Minute
	// nodeTimeout is the nodes' RequestTimeout. A busy machine may answer late: that is
	// counted, and is no mistake. The clients wait a little longer than this.
	nodeTimeout = 9 * time.Second
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	s := newScreen(os.Stdout, wantsColours(os.Stdout))
	s.watched = isTerminal(os.Stdin) && isTerminal(os.Stdout)
	status := run(ctx, os.Args[1:], s, os.Stderr)
	stop()
	os.Exit(status)
}

// run is the whole program. It returns the exit status.
func run(ctx context.Context, args []string, s *screen, stderr io.Writer) int {
	fs := flag.NewFlagSet("demo", flag.ContinueOnError)
	fs.SetOutput(stderr)
	up := fs.Bool("up", false, "keep three nodes running until interrupted, without the story")
	goTool := fs.String("go", "go", "the go command to build with")
	keys := fs.Int("keys", 3000, "how many keys clients read and write while nodes come and go")
	switch err := fs.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return 2
	case fs.NArg() > 0 || *keys < 100:
		fmt.Fprintln(stderr, "demo: want only flags, and -keys of at least 100")
		return 2
	}
	if err := play(ctx, s, *goTool, *up, *keys); err != nil {
		if ctx.Err() != nil {
			err = errors.New("interrupted")
		}
		s.failed(err)
		return 1
	}
	return 0
}

// play builds the node, plays the story unless up is set, and cleans up in any case. In a terminal it
// then keeps three nodes up.
func play(ctx context.Context, s *screen, goTool string, up bool, keys int) (err error) {
	s.title("peercache: one cache for all replicas of an application")
	s.text("The nodes n1 to n4 below are processes on this machine. In your application, the")
	s.text("nodes are its replicas. The demo checks every answer and stops at the first wrong one.")
	s.step("Build a node")
	begin := time.Now()
	f, err := fleet.New(ctx, goTool)
	if err != nil {
		return err
	}
	defer func() { // also after a panic
		if err != nil && ctx.Err() == nil {
			for _, line := range f.Logs() {
				s.text(line)
			}
		}
		err = errors.Join(err, f.Close())
	}()
	f.Args = []string{"-request-timeout", nodeTimeout.String(), "-sampler", "on"}
	s.line("", "go build ./cmd/"+fleet.Command, "done", time.Since(begin))
	if !up {
		if err := tell(ctx, s, f, goTool, keys); err != nil || !s.watched {
			return err
		}
		f.UseFolders(false)
		s.title("Now look at three nodes yourself")
	}
	return fleet.Run(func() { keepUp(ctx, s, f) })
}

// tell plays the story with the sessions of a shop.
func tell(ctx context.Context, s *screen, f *fleet.Fleet, goTool string, keys int) error {
	ctx, cancel := context.WithTimeoutCause(ctx, storyTimeout, fmt.Errorf("the story is not over after %v", storyTimeout))
	defer cancel()
	root, err := exec.CommandContext(ctx, goTool, "list", "-m", "-f", "{{.Dir}}", "github.com/peercache/peercache").Output()
	if err != nil {
		return fmt.Errorf("finding the module: %w", err)
	}
	sessions, err := readSessions(filepath.Join(strings.TrimSpace(string(root)), "testdata", "vendure-sessions.jsonl"), time.Now())
	if err != nil {
		return err
	}
	st := newStory(s, f, sessions, keys)
	st.more = []step{{"Keep a price from a database in a local cache, and change it", st.cachePrices}}
	defer st.c.Close()
	if err := st.play(ctx); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}
