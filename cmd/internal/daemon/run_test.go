//go:build long

package daemon

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/testutil"
)

// inProcess is the program, running in the process of the test.
type inProcess struct {
	t       *testing.T
	signals chan os.Signal
	status  chan int
	log     lockedBuffer
	http    string
	gossip  string
	client  *http.Client
}

type lockedBuffer struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func startRun(t *testing.T, args ...string) *inProcess {
	t.Helper()
	p := &inProcess{t: t, signals: make(chan os.Signal, 2), status: make(chan int, 1), client: &http.Client{Timeout: time.Minute}}
	r, w := io.Pipe()
	go func() { // ends with the signals of the test
		p.status <- DemoNode.run(append(freePorts, args...), variables(), w, &p.log, p.signals)
		_ = w.Close()
	}()
	var line struct{ HTTP, Gossip string }
	if err := json.NewDecoder(r).Decode(&line); err != nil {
		t.Fatalf("no first line: %v\n%s", err, p.log.String())
	}
	go func() { _, _ = io.Copy(io.Discard, r) }() // ends with run
	p.http, p.gossip = "http://"+line.HTTP, line.Gossip
	t.Cleanup(p.client.CloseIdleConnections)
	return p
}

// until waits until f returns true.
func (p *inProcess) until(what string, f func() bool) {
	p.t.Helper()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	giveUp := time.After(2 * time.Minute)
	for !f() {
		select {
		case <-tick.C:
		case <-giveUp:
			p.t.Fatalf("timeout: not %s\n%s", what, p.log.String())
		}
	}
}

// get returns the status and the body, or 0 without an answer.
func (p *inProcess) get(path string) (int, string) {
	res, err := p.client.Get(p.http + path)
	if err != nil {
		return 0, ""
	}
	defer res.Body.Close()
	b, _ := io.ReadAll(res.Body) // the tests need only the status
	return res.StatusCode, string(b)
}

// put writes a value. It retries after a timeout, since the machine may be busy.
func (p *inProcess) put(path, value string) {
	p.t.Helper()
	p.until("written", func() bool {
		req, err := http.NewRequest(http.MethodPut, p.http+path, strings.NewReader(value))
		if err != nil {
			p.t.Fatal(err)
		}
		res, err := p.client.Do(req)
		if err != nil {
			p.t.Fatal(err)
		}
		_ = res.Body.Close()
		if res.StatusCode != http.StatusNoContent && res.StatusCode != http.StatusGatewayTimeout {
			p.t.Fatalf("PUT %s: %d", path, res.StatusCode)
		}
		return res.StatusCode == http.StatusNoContent
	})
}

func (p *inProcess) ends(want int) {
	p.t.Helper()
	select {
	case status := <-p.status:
		if status != want {
			p.t.Errorf("exit status %d, want %d\n%s", status, want, p.log.String())
		}
	case <-time.After(time.Minute):
		p.t.Fatalf("the program does not end\n%s", p.log.String())
	}
}

// A node answers while it leaves, and says that it is leaving. Afterwards the others have
// its entries. TestMain checks that no goroutine is left.
func TestRunLeaves(t *testing.T) {
	n1 := startRun(t, "-name", "n1", "-leave-timeout", "2m")
	n2 := startRun(t, "-name", "n2", "-join", n1.gossip, "-leave-timeout", "2m")
	keys := strings.Fields("a b c d e f g h")
	for _, key := range keys {
		n2.put("/v1/caches/c/"+key, "value "+key)
	}
	n2.signals <- syscall.SIGTERM
	leaving := false
	for { // until the server has ended
		status, body := n2.get("/readyz")
		if status == 0 {
			break
		}
		if status == http.StatusServiceUnavailable {
			leaving = leaving || strings.Contains(body, "leaving")
		} else if leaving {
			t.Errorf("the node is ready again while it leaves: %d %s", status, body)
		}
	}
	n2.ends(exitOK)
	if !leaving {
		t.Error("the node never said that it is leaving")
	}
	for _, key := range keys {
		if status, body := n1.get("/v1/caches/c/" + key); status != http.StatusOK || body != "value "+key {
			t.Errorf("%s after the leave: %d %s", key, status, body)
		}
	}
	n1.signals <- os.Interrupt
	n1.ends(exitOK)
}

// No line of the log has an attribute twice.
func TestRunLog(t *testing.T) {
	p := startRun(t, "-name", "n1")
	p.signals <- syscall.SIGTERM
	p.ends(exitOK)
	lines := strings.Split(strings.TrimSpace(p.log.String()), "\n")
	for _, line := range lines {
		if strings.Count(line, " node=") != 1 {
			t.Error(line)
		}
	}
	if len(lines) < 3 {
		t.Errorf("only %d lines", len(lines))
	}
}

// A node that waits for another one answers probes. A signal ends the wait.
func TestRunSignalWhileStarting(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	free := testutil.Loopback(testutil.FreePort(t))
	var log lockedBuffer
	signals, status := make(chan os.Signal, 2), make(chan int, 1)
	go func() { // ends with the signal
		status <- DemoNode.run(append(freePorts, "-http", free, "-join", silent.Addr().String()), variables(), io.Discard, &log, signals)
	}()
	c, err := silent.Accept() // the node is waiting now
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	p := &inProcess{t: t, http: "http://" + free, client: &http.Client{Timeout: time.Minute}}
	defer p.client.CloseIdleConnections()
	if status, body := p.get("/healthz"); status != http.StatusOK {
		t.Errorf("/healthz: %d %s", status, body)
	}
	if status, body := p.get("/readyz"); status != http.StatusServiceUnavailable || !strings.Contains(body, "starting") {
		t.Errorf("/readyz: %d %s", status, body)
	}
	signals <- syscall.SIGTERM
	if s := <-status; s != exitFailed || !strings.Contains(log.String(), "terminated while the node was starting") {
		t.Errorf("exit status %d: %s", s, log.String())
	}
}

func TestRunSecondInterrupt(t *testing.T) {
	p := startRun(t, "-leave-timeout", "1h")
	p.log.mu.Lock() // a lone node could leave between the two signals, but it logs first
	p.signals <- os.Interrupt
	p.signals <- os.Interrupt
	for len(p.signals) > 0 {
		time.Sleep(time.Millisecond)
	}
	p.log.mu.Unlock()
	p.ends(exitFailed)
	if !strings.Contains(p.log.String(), "ending at once") {
		t.Errorf("log: %s", p.log.String())
	}
}

// A node that cannot print its addresses says so, and runs until its signal.
func TestRunWithoutOutput(t *testing.T) {
	p := &inProcess{t: t, signals: make(chan os.Signal, 2), status: make(chan int, 1)}
	go func() { p.status <- DemoNode.run(freePorts, variables(), brokenWriter{}, &p.log, p.signals) }() // ends with the signal
	p.until("logged", func() bool { return strings.Contains(p.log.String(), "cannot print the addresses") })
	p.signals <- syscall.SIGTERM
	p.ends(exitOK)
}

type brokenWriter struct{}

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken") }
