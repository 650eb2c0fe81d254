// Package fleet runs demo nodes as processes on this machine, and calls them over HTTP. The
// demo and the chaos tests use it.
//
//   - fleet.go starts and stops nodes, and restart.go all of them at once.
//   - client.go calls a node.
//   - load.go calls the nodes with many workers, and register.go judges the answers.
//   - split.go chooses the node for a call, also while the network is cut.
//   - script.go runs scripts that end at the first error.
package fleet

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/tests/tools/testsecret"
	"github.com/peercache/peercache/tests/tools/testutil"
)

const (
	startTimeout = 3 * time.Minute // a node itself gives up after 30 s without progress
	leaveTimeout = 30 * time.Second
)

// Fleet is a set of nodes that run the same program. Only one goroutine may use it.
type Fleet struct {
	// Args are more arguments for every node.
	Args []string
	// Wrap is optional. It returns a command that runs the node with this name, for example
	// in a network namespace, and the address to bind to.
	Wrap func(name string) (command []string, bind string)
	// NoSecret starts the nodes without the secret. It does not go with Wrap.
	NoSecret bool

	Program, SecretFile string // paths

	dir, secret string
	folders     bool    // see UseFolders
	nodes       []*Node // also those that have ended
}

// Node is a running node, as the first line of its output describes it.
type Node struct {
	Name    string          `json:"name"`
	Gossip  string          `json:"gossip"`
	HTTP    string          `json:"http"`
	Redis   string          `json:"redis"`
	URL     string          `json:"-"`
	Process *os.Process     `json:"-"` // nil in tests
	Ended   <-chan struct{} `json:"-"` // closed after the process has ended

	token string // for HTTP
	err   error  // with which the process has ended; set before Ended is closed

	askToLeave *func() error // a pointer, so that Node is comparable
}

// New builds the program of the nodes in a new directory. The caller has to call Close.
func New(ctx context.Context, goTool string) (*Fleet, error) {
	f, err := inNewDirectory()
	if err != nil {
		return nil, err
	}
	f.Program = filepath.Join(f.dir, testutil.Executable(Command))
	out, err := exec.CommandContext(ctx, goTool, "build", "-ldflags=-w", "-o", f.Program, "github.com/peercache/peercache/cmd/"+Command).CombinedOutput()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("building cmd/%s: %w\n%s", Command, err, bytes.TrimSpace(out)), f.Close())
	}
	return f, nil
}

// Another returns an empty fleet with the same program and another secret, for another goroutine. The caller
// has to close it before f.
func (f *Fleet) Another() (*Fleet, error) {
	other, err := inNewDirectory()
	if err == nil {
		other.Program = f.Program
	}
	return other, err
}

func inNewDirectory() (*Fleet, error) {
	dir, err := os.MkdirTemp("", "peercache-")
	if err != nil {
		return nil, err
	}
	f := &Fleet{dir: dir, SecretFile: filepath.Join(dir, "secret"), secret: testsecret.New()}
	if err := os.WriteFile(f.SecretFile, []byte(f.secret), 0o600); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// Start starts a node on free ports, and returns when it serves.
func (f *Fleet) Start(ctx context.Context, name string, join []*Node) (*Node, error) {
	n, err := f.launch(ctx, name, 0, join)
	if err == nil {
		f.nodes = append(f.nodes, n)
	}
	return n, err
}

// launch is Start with a port for gossip. It changes nothing in the Fleet, so several calls may run at once.
func (f *Fleet) launch(ctx context.Context, name string, port int, join []*Node) (*Node, error) {
	command, bind := []string(nil), "127.0.0.1"
	if f.Wrap != nil {
		command, bind = f.Wrap(name)
	}
	var addrs []string
	for _, n := range join {
		addrs = append(addrs, n.Gossip)
	}
	command = append(command, f.Program, "-name", name, "-bind", fmt.Sprint(bind, ":", port), "-http", bind+":0",
		"-leave-timeout", "20s", "-join", strings.Join(addrs, ","))
	if !f.NoSecret {
		command = append(command, "-secret-file", f.SecretFile)
	}
	if f.Wrap != nil { // outside the loopback address a node wants a token
		command = append(command, "-http-token-file", f.SecretFile)
	}
	if f.folders {
		command = append(command, "-data-dir", filepath.Join(f.dir, "data", name))
	}
	n, err := start(ctx, filepath.Join(f.dir, name+".log"), append(command, f.Args...)...)
	if err != nil {
		return nil, fmt.Errorf("starting %s: %w", name, err)
	}
	n.URL, n.token = "http://"+n.HTTP, f.secret
	return n, nil
}

// start starts a program that logs into a file, and returns when it has printed the line of a node
// that serves. The program does not inherit environment variables that start with PEERCACHE_.
func start(ctx context.Context, logFile string, command ...string) (*Node, error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	log, err := os.OpenFile(logFile, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own copy
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = log
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PEERCACHE_") })
	askToLeave, err := prepareLeave(cmd)
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = out.Close() })() // ends the read
	line, err := bufio.NewReader(io.LimitReader(out, 4096)).ReadBytes('\n')
	ended := make(chan struct{})
	n := &Node{Process: cmd.Process, Ended: ended, askToLeave: &askToLeave}
	go func() { // ends with the program, at the latest after kill
		n.err = cmd.Wait()
		close(ended)
	}()
	switch {
	case ctx.Err() != nil:
		err = fmt.Errorf("it did not serve in time: %w", ctx.Err())
	case err != nil:
		err = errors.New("it ended without printing its address: see its log")
	default:
		if err = json.Unmarshal(line, n); err != nil {
			err = fmt.Errorf("its first line %q is not JSON: %w", line, err)
		}
	}
	if err != nil {
		n.kill()
		return nil, err
	}
	return n, nil
}

// Stop stops a node as StopsBy says, and waits until it has ended. It returns an error unless the node
// left the cluster in order.
func (f *Fleet) Stop(ctx context.Context, n *Node) error {
	ctx, cancel := context.WithTimeout(ctx, leaveTimeout)
	defer cancel()
	err := (*n.askToLeave)() // fails if it has already ended
	if err == nil {
		select {
		case <-n.Ended:
			err = n.err
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	if err != nil {
		return fmt.Errorf("stopping %s: it did not leave in order: %w", n.Name, err)
	}
	return nil
}

// Kill kills a node, as a crash does, and returns when it is gone.
func (f *Fleet) Kill(n *Node) { n.kill() }

func (n *Node) kill() {
	_ = n.Process.Kill() // fails if it has already ended
	<-n.Ended
}

// KillAll kills all nodes that still run, and removes all logs and data folders.
func (f *Fleet) KillAll() {
	for _, n := range f.nodes {
		n.kill()
	}
	f.nodes = nil
	_ = os.RemoveAll(filepath.Join(f.dir, "data")) // Close says if that failed
	for _, path := range f.logs() {
		_ = os.Remove(path) // Close says if that failed
	}
}

// Close kills all nodes, and removes their directory.
func (f *Fleet) Close() error {
	f.KillAll()
	return os.RemoveAll(f.dir)
}

func (f *Fleet) logs() []string {
	paths, _ := filepath.Glob(filepath.Join(f.dir, "*.log")) // the pattern is right
	return paths
}

// Log returns what the nodes of a name have logged.
func (f *Fleet) Log(name string) (string, error) {
	b, err := os.ReadFile(filepath.Join(f.dir, name+".log"))
	return string(b), err
}

// CopyLogs copies the logs of all nodes into a folder, which it creates.
func (f *Fleet) CopyLogs(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, path := range f.logs() {
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, filepath.Base(path)), b, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// logTail is how many lines of each log are worth printing.
const logTail = 15

// Logs returns the last lines of every node's log.
func (f *Fleet) Logs() (text []string) {
	for _, path := range f.logs() {
		b, err := os.ReadFile(path)
		if err != nil {
			b = []byte(err.Error())
		}
		lines := strings.Split(strings.TrimSpace(string(b)), "\n")
		text = append(text, "", "the end of "+filepath.Base(path)+":")
		for _, line := range lines[max(0, len(lines)-logTail):] {
			text = append(text, "  "+line)
		}
	}
	return text
}
