package daemon

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"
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
