//go:build long

package restart

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

var ctx = context.Background()

// site is a fixed set of machines, each with a folder. Their nodes all name each other in Join.
type site struct {
	*harness.Simulation
	machines []*machine
	// beforeOpening runs between the start of a node and the opening of its caches, unless it is nil.
	beforeOpening func(*cluster.Node)
}

type machine struct {
	site *site
	name string
	dir  string
	host *simnet.Host
	log  harness.NodeLog
	// change and disk count from the next start.
	change func(*cluster.Config)
	disk   func(step string) error

	run atomic.Pointer[run] // the latest
}

// run is one process on a machine.
type run struct {
	proc    *simnet.Process
	cancel  func()
	killed  atomic.Bool
	started chan struct{} // closed when Start has returned, and the fields below are set
	node    *cluster.Node
	err     error
	c       *cluster.Cache[string] // keeps its deletions
	plain   *cluster.Cache[[]byte]
}

var errKilled = errors.New("the process is killed")

// simulate runs f with machines that are called a, b, c and so on. No node runs yet.
func simulate(t *testing.T, machines int, f func(s *site, m ...*machine)) {
	t.Helper()
	harness.Simulate(t, 1, simnet.LAN(), func(simulation *harness.Simulation) {
		s := &site{Simulation: simulation}
		s.Quiet = true
		for i := range machines {
			s.machines = append(s.machines, &machine{site: s, name: string(rune('a' + i)), dir: t.TempDir(), host: s.Host()})
		}
		defer func() {
			kill(s.machines...)
			for _, m := range s.machines {
				if s.T.Failed() {
					s.T.Logf("the log of %s:\n%s", m.name, m.log.String())
				}
			}
		}()
		f(s, s.machines...)
	})
}

// begin starts a node, and does not wait for it.
func (m *machine) begin() *run {
	starting, cancel := context.WithCancel(ctx)
	r := &run{proc: m.host.Process(), cancel: cancel, started: make(chan struct{})}
	var join []string
	for _, o := range m.site.machines {
		join = append(join, o.host.Addr()+harness.SimPort)
	}
	cfg, disk := m.site.Config(m.name, m.host, r.proc, join), m.disk
	cfg.DataDir, cfg.Logger = m.dir, m.log.Logger()
	m.run.Store(r)
	harness.Env(&cfg).Disk = func(step string) error {
		if r.killed.Load() {
			return r.die()
		}
		if disk != nil {
			return disk(step)
		}
		return nil
	}
	for _, f := range []func(*cluster.Config){m.site.Change, m.change} {
		if f != nil {
			f(&cfg)
		}
	}
	go func() {
		defer close(r.started)
		if r.node, r.err = cluster.Start(starting, cfg); r.err == nil {
			if m.site.beforeOpening != nil {
				m.site.beforeOpening(r.node)
			}
			r.c, r.err = cluster.NewCache(r.node, "sessions", cluster.Options[string]{KeepDeleted: 10 * time.Minute, Reserve: m.site.Reserve()})
			r.plain, _ = cluster.NewCache(r.node, "plain", cluster.Options[[]byte]{Reserve: m.site.Reserve()}) // it fails only if the other does
			m.site.LoadPages(r.node, func() {})
		}
	}()
	return r
}

func (m *machine) node() *cluster.Node           { return m.run.Load().node }
func (m *machine) cache() *cluster.Cache[string] { return m.run.Load().c }

// die ends the process: its network and its disk are gone. Its goroutines go on until kill is called.
func (r *run) die() error {
	if !r.killed.Swap(true) {
		r.proc.Kill()
		r.cancel()
	}
	return errKilled
}

// dieAt lets the machine's next runs die at the count-th step of that name.
func (m *machine) dieAt(name string, count int) {
	m.disk = func(step string) error {
		if step == name {
			if count--; count == 0 {
				return m.run.Load().die()
			}
		}
		return nil
	}
}

// kill ends the processes at once, and waits for what is left of them.
func kill(machines ...*machine) {
	for _, m := range machines {
		if r := m.run.Load(); r != nil {
			_ = r.die()
		}
	}
	for _, m := range machines {
		if r := m.run.Load(); r != nil {
			if <-r.started; r.node != nil {
				_ = r.node.Close() // it has no network
			}
		}
	}
}

// each calls f for all machines, one call every so often, and waits for the calls.
func each(apart time.Duration, machines []*machine, f func(*machine)) {
	var calls sync.WaitGroup
	for i, m := range machines {
		calls.Go(func() {
			time.Sleep(time.Duration(i) * apart)
			f(m)
		})
	}
	calls.Wait()
}

// startApart starts nodes, and returns how long it took until all served.
func (s *site) startApart(apart time.Duration, machines ...*machine) time.Duration {
	s.T.Helper()
	begin := time.Now()
	each(apart, machines, func(m *machine) { <-m.begin().started })
	took := time.Since(begin)
	s.serve(machines...)
	return took
}

func (s *site) start(machines ...*machine) time.Duration {
	s.T.Helper()
	return s.startApart(0, machines...)
}

// serve waits until nodes serve that were begun.
func (s *site) serve(machines ...*machine) {
	s.T.Helper()
	for _, m := range machines {
		r := m.run.Load()
		if <-r.started; r.err != nil {
			s.T.Fatalf("%s starts: %v", m.name, r.err)
		}
	}
}

// agreed waits until the nodes are the whole cluster, and ready.
func (s *site) agreed(machines ...*machine) {
	s.T.Helper()
	var nodes []*cluster.Node
	for _, m := range machines {
		nodes = append(nodes, m.node())
	}
	harness.WaitAgreed(s.T, nodes...)
	harness.Eventually(s.T, "all are ready", func() bool {
		return !slices.ContainsFunc(nodes, func(n *cluster.Node) bool { return n.Ready() != nil })
	})
}

// leave is what a SIGTERM does.
func (m *machine) leave() error {
	leaving, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	defer kill(m)
	return m.node().Leave(leaving)
}

func (s *site) stopApart(apart time.Duration, machines ...*machine) {
	each(apart, machines, func(m *machine) {
		if err := m.leave(); err != nil {
			s.Errorf("%s leaves: %v", m.name, err)
		}
	})
}

func (s *site) stop(machines ...*machine) { s.stopApart(0, machines...) }

// inTurn is so long that one node has left before the next begins to.
const inTurn = 15 * time.Second

// keys is how many entries fill writes.
const keys = 200

func key(i int) string { return fmt.Sprint("key", i) }

// filled starts a cluster, and gives each key itself as its value.
func (s *site) filled(machines ...*machine) {
	s.T.Helper()
	s.start(machines...)
	s.agreed(machines...)
	s.fill(machines[0])
}

func (s *site) fill(m *machine) {
	s.T.Helper()
	for i := range keys {
		s.must(m.cache().Set(ctx, key(i), key(i)))
	}
}

func (s *site) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// get returns a value, or "" for a miss.
func (s *site) get(m *machine, key string) string {
	s.T.Helper()
	value, err := m.cache().Get(ctx, key)
	if err != nil && (!errors.Is(err, cluster.ErrNotFound) || errors.Is(err, cluster.ErrUnavailable)) {
		s.T.Fatalf("%s reads %s: %v", m.name, key, err)
	}
	return value
}

// has checks how many of the entries of fill each node finds.
func (s *site) has(want int, machines ...*machine) {
	s.T.Helper()
	for _, m := range machines {
		found := 0
		for i := range keys {
			if s.get(m, key(i)) == key(i) {
				found++
			}
		}
		if found != want {
			s.Errorf("%s finds %d entries, want %d", m.name, found, want)
		}
	}
}

// without checks that a node serves without its file, and says why.
func (s *site) without(m *machine, cause, why string) {
	s.T.Helper()
	if st := m.node().Stats(); st.NotRestored != cause || st.Restored != 0 {
		s.Errorf("%s has restored %d entries, with the cause %q: want none, and %q", m.name, st.Restored, st.NotRestored, cause)
	}
	s.logged(m, "level=WARN", "starting without saved entries", why, "cause="+cause)
}

func (s *site) logged(m *machine, parts ...string) {
	s.T.Helper()
	if m.log.Count(parts...) == 0 {
		s.Errorf("%s has logged no line with %q", m.name, parts)
	}
}

// file returns the name of the last file in the machine's log.
func (m *machine) file() string {
	all := regexp.MustCompile(`file=(\w+)`).FindAllStringSubmatch(m.log.String(), -1)
	if len(all) == 0 {
		m.site.T.Fatalf("the log of %s names no file", m.name)
	}
	return all[len(all)-1][1]
}
