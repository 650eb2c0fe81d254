package gossip

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// peer is a node with everything that its callbacks got.
type peer struct {
	*Gossip
	logs     *lines
	messages chan []byte // unbuffered, so OnMessage is busy until the test reads

	mu     sync.Mutex // guards all below
	events []Event
	states []string
}

// start starts a node and closes it at the end of the test.
func start(t *testing.T, cfg Config) *peer {
	t.Helper()
	p, err := tryStart(t, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func tryStart(t *testing.T, cfg Config) (*peer, error) {
	t.Helper()
	p := &peer{logs: &lines{}, messages: make(chan []byte)}
	cfg.OnMessage = func(msg []byte) {
		select {
		case p.messages <- msg:
		case <-t.Context().Done():
		}
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(p.logs, &slog.HandlerOptions{Level: slog.LevelInfo}))
	}
	onEvent := cfg.OnEvent
	cfg.OnEvent = func(e Event) {
		p.mu.Lock()
		p.events = append(p.events, e)
		p.mu.Unlock()
		if onEvent != nil {
			onEvent(e)
		}
	}
	cfg.MergeState = func(b []byte, _ bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.states = append(p.states, string(b))
	}
	g, err := Start(cfg)
	if err != nil {
		return nil, err
	}
	p.Gossip = g
	t.Cleanup(func() {
		if err := g.Close(); err != nil {
			t.Error(err)
		}
	})
	return p, nil
}

// starts starts n nodes on loopback that join the first one.
func starts(t *testing.T, n int) []*peer {
	t.Helper()
	all := []*peer{start(t, Config{ID: "n0"})}
	for i := 1; i < n; i++ {
		all = append(all, start(t, Config{ID: fmt.Sprint("n", i), Join: []string{all[0].Addr()}}))
	}
	meetAtSeed(t, all...)
	return all
}

// simulate starts n nodes on a network in memory that join the first one.
func simulate(t *testing.T, n int) (*network, []*host, []*peer) {
	t.Helper()
	net := newNetwork(t)
	var hosts []*host
	var all []*peer
	for i := range n {
		hosts = append(hosts, net.host(i))
		all = append(all, start(t, Config{
			ID: fmt.Sprint("n", i), Transport: hosts[i].open, Join: []string{hosts[0].addr.String()},
		}))
	}
	meetAtSeed(t, all...)
	return net, hosts, all
}

// meetAtSeed is meet for nodes that have joined the first one at the same time. Gossip may miss one of them, above all if
// large metadata fills the packets, and the exchanges that repair this choose their partners at random. So each asks the seed again.
func meetAtSeed(t *testing.T, all ...*peer) {
	t.Helper()
	until(t, "all have joined the seed", func() bool { return len(all[0].Members()) == len(all)-1 })
	for _, p := range all[1:] {
		if _, err := listOf(p.Gossip).Join([]string{all[0].Addr()}); err != nil {
			t.Fatal(err)
		}
	}
	meet(t, all...)
}

// meet waits until all know each other.
func meet(t *testing.T, all ...*peer) {
	t.Helper()
	until(t, "all are members", func() bool {
		for _, p := range all {
			if len(p.Members()) != len(all)-1 || len(p.all()) < len(all)-1 {
				return false
			}
		}
		return true
	})
}

// until waits until ok returns true, for at most 20 seconds.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	limit := time.NewTimer(20 * time.Second)
	defer limit.Stop()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		select {
		case <-tick.C:
		case <-limit.C:
			t.Fatalf("timeout after 20 seconds, waiting until %s", what)
		}
	}
}

func (p *peer) all() []Event {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.events)
}

// of returns the kinds of the events about id, such as "joined updated left".
func (p *peer) of(id string) string {
	var kinds []string
	for _, e := range p.all() {
		if e.Member.ID == id {
			kinds = append(kinds, e.Kind.String())
		}
	}
	return strings.Join(kinds, " ")
}

// metaOf returns the metadata that p knows of a member.
func (p *peer) metaOf(id string) string {
	for _, m := range p.Members() {
		if m.ID == id {
			return string(m.Meta)
		}
	}
	return ""
}

func (p *peer) merged() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.states)
}

func (p *peer) ids() string {
	var ids []string
	for _, m := range p.Members() {
		ids = append(ids, m.ID)
	}
	return strings.Join(ids, " ")
}

// lines collects log lines.
type lines struct {
	mu sync.Mutex // guards b
	b  bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func key(b byte) []byte { return bytes.Repeat([]byte{b}, keyLen) }

// identityWith returns what a node with these keys shows.
func identityWith(t testing.TB, keys ...[]byte) identity {
	t.Helper()
	id, err := newIdentity(Config{Keys: keys})
	if err != nil {
		t.Fatal(err)
	}
	return id
}
