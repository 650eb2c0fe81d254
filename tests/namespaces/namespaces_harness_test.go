//go:build long

package namespaces

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// lan is a bridge with hosts, each in a network namespace. The bridge has a namespace too, so no
// packet reaches the network of this machine.
type lan struct {
	t       *testing.T
	bridge  *namespace
	program string // testdata/node
}

type namespace struct {
	*lan
	name string
	port string // of a host: its interface on the bridge
}

var namespaceCount atomic.Int32

// needNamespaces skips the test if it cannot create network namespaces. It returns the path of
// testdata/node, built from this tree.
func needNamespaces(t *testing.T) string {
	t.Helper()
	slow.Programs(t)
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("needs the nft command")
	}
	name := fmt.Sprintf("pcaddr%d-try", os.Getpid())
	if out, err := exec.Command("ip", "netns", "add", name).CombinedOutput(); err != nil {
		t.Skipf("cannot create network namespaces: want Linux, root and the ip command: %v %s", err, out)
	}
	mustRun(t, "", "ip", "netns", "del", name)
	program := filepath.Join(t.TempDir(), "node")
	mustRun(t, "", "go", "build", "-buildvcs=false", "-o", program, "./testdata/node")
	return program
}

func mustRun(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

func newLAN(t *testing.T, program string) *lan {
	l := &lan{t: t, program: program}
	l.bridge = l.namespace()
	l.bridge.ip("link add lan up type bridge")
	return l
}

func (l *lan) namespace() *namespace {
	ns := &namespace{lan: l, name: fmt.Sprintf("pcaddr%d-%d", os.Getpid(), namespaceCount.Add(1))}
	mustRun(l.t, "", "ip", "netns", "add", ns.name)
	l.t.Cleanup(func() { mustRun(l.t, "", "ip", "netns", "del", ns.name) })
	ns.ip("link set lo up")
	return ns
}

// host adds a host with these addresses on eth0. Like a host with Docker, it has 172.17.0.1 on
// docker0, which is its first interface.
func (l *lan) host(addrs ...string) *namespace {
	h := l.namespace()
	h.device("docker0", "172.17.0.1/16")
	h.port = fmt.Sprint("port", namespaceCount.Add(1))
	h.ip("link add eth0 up type veth peer name " + h.port + " netns " + l.bridge.name)
	l.bridge.ip("link set " + h.port + " master lan up")
	h.addrs("eth0", addrs...)
	return h
}

// device adds an interface that leads to no other host.
func (ns *namespace) device(name string, addrs ...string) {
	ns.ip("link add "+name+" up type veth peer name "+name+"-end", "link set "+name+"-end up")
	ns.addrs(name, addrs...)
}

func (ns *namespace) addrs(device string, addrs ...string) {
	for _, a := range addrs {
		if strings.Contains(a, ":") {
			a += " nodad" // usable at once
		}
		ns.ip("addr add dev " + device + " " + a)
	}
}

func (ns *namespace) ip(commands ...string) {
	ns.t.Helper()
	for _, c := range commands {
		mustRun(ns.t, "", append([]string{"ip", "-n", ns.name}, strings.Fields(c)...)...)
	}
}

func (ns *namespace) nft(script string) string {
	ns.t.Helper()
	return mustRun(ns.t, "", "ip", "netns", "exec", ns.name, "nft", script)
}

// etc gives the programs in the namespace their own file in /etc.
func (ns *namespace) etc(file, text string) {
	dir := filepath.Join("/etc/netns", ns.name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		ns.t.Fatal(err)
	}
	ns.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o644); err != nil {
		ns.t.Fatal(err)
	}
}

// nodeProcess is a running testdata/node.
type nodeProcess struct {
	t       *testing.T
	process *os.Process
	input   io.Writer
	answers *bufio.Scanner
	log     harness.NodeLog
}

// launch starts a node with the README's settings and these. Its first line has its addresses,
// or the error of Start.
func (ns *namespace) launch(program string, settings map[string]any) *nodeProcess {
	t := ns.t
	t.Helper()
	cfg := map[string]any{"Bind": ":7946", "Peer": ":7947", "Secret": harness.TestSecret, "RequestTimeout": 10 * time.Second}
	for k, v := range settings {
		cfg[k] = v
	}
	arg, err := json.Marshal(cfg)
	if err != nil {
		t.Fatal(err)
	}
	p := &nodeProcess{t: t}
	cmd := exec.CommandContext(t.Context(), "ip", "netns", "exec", ns.name, program, string(arg))
	cmd.Stderr = &p.log
	if p.input, err = cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	p.answers = bufio.NewScanner(output)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p.process = cmd.Process
	t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("the log in %s:\n%s", ns.name, &p.log)
		}
	})
	return p
}

// start launches a node, and checks the gossip and peer addresses that it advertises.
func (ns *namespace) start(settings map[string]any, advertises string) *nodeProcess {
	ns.t.Helper()
	p := ns.launch(ns.program, settings)
	if got := p.line(); got != advertises {
		ns.t.Errorf("the node says %q, want %q", got, advertises)
	}
	return p
}

// usualPorts returns what a node with the README's settings advertises at a host.
func usualPorts(host string) string { return host + ":7946 " + host + ":7947" }

func (p *nodeProcess) line() string {
	p.t.Helper()
	if !p.answers.Scan() {
		p.t.Fatal("the node has ended")
	}
	return p.answers.Text()
}

func (p *nodeProcess) ask(command string) string {
	p.t.Helper()
	if _, err := fmt.Fprintln(p.input, command); err != nil {
		p.t.Fatal(err)
	}
	return p.line()
}

// noError is how testdata/node prints nil.
const noError = "<nil>"

// formOneCluster checks that two nodes are ready, and that b serves no value that a has deleted.
func formOneCluster(t *testing.T, a, b *nodeProcess) {
	t.Helper()
	served := 0
	for i := range 20 {
		key := fmt.Sprint("k", i)
		if set, deleted := b.ask("set "+key), a.ask("delete "+key); set != noError || deleted != noError {
			t.Fatalf("Set: %s; Delete: %s", set, deleted)
		}
		if b.ask("get "+key) == noError {
			served++
		}
	}
	if served > 0 {
		t.Fatalf("%d of 20 values are served after Delete returned nil", served)
	}
	for _, p := range []*nodeProcess{a, b} {
		harness.Eventually(t, "the node is ready", func() bool { return p.ask("ready") == noError && p.ask("owners") == "2" })
	}
}
