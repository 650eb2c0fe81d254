//go:build long

package patience

import (
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	ms = time.Millisecond
	// recovery is how soon after the trouble no call fails any more.
	recovery      = 3 * time.Second
	clients       = 24
	keysPerClient = 8
)

// shape is the size and the settings of a cluster.
type shape struct {
	nodes, backups, fence int
	patience              time.Duration
	folders               bool
}

// trial is a cluster whose clients know what each key may have. Unlike the harness's history, they accept no miss of a confirmed value.
type trial struct {
	*harness.Simulation
	nodes   []*harness.SimNode
	caches  []*cluster.Cache[string]
	paused  []atomic.Bool
	folders string // has those of the nodes
	// mayLose lets any read be a miss.
	mayLose  bool
	accounts [clients][keysPerClient]account
}

// account is a key that one client uses. The empty value is a miss.
type account struct {
	key       string
	confirmed string
}

var three = shape{nodes: 3, backups: 1}

func eachSeed(t *testing.T, sh shape, story func(*trial)) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) { simulate(t, seed, sh, story) })
}

func simulate(t *testing.T, seed uint64, sh shape, story func(*trial)) *harness.Simulation {
	t.Helper()
	return harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		tr := &trial{Simulation: s, paused: make([]atomic.Bool, sh.nodes)}
		if sh.folders {
			tr.folders = s.T.TempDir()
		}
		s.Change = func(c *cluster.Config) {
			harness.Backups(sh.backups)(c)
			c.Fence = sh.fence
			c.Patience = sh.patience
			if sh.folders {
				c.DataDir = filepath.Join(tr.folders, c.Name)
			}
		}
		tr.nodes = s.Cluster(sh.nodes)
		tr.caches = harness.AllPatient(harness.OpenEach(s.T, harness.OnlyNodes(tr.nodes), "ledger", cluster.Options[string]{}), 8*time.Second)
		s.BackedUp(sh.backups)
		time.Sleep(time.Second + time.Duration(seed%250)*ms) // the faults begin anywhere between two beats
		for c := range tr.accounts {
			for k := range tr.accounts[c] {
				tr.accounts[c][k].key = fmt.Sprint("key ", c, " ", k)
			}
		}
		tr.writeAll(0, "first")
		defer tr.resumeAll()
		story(tr)
	})
}

func (tr *trial) eachAccount(f func(*account)) {
	var wg sync.WaitGroup
	for c := range tr.accounts {
		wg.Go(func() {
			for k := range tr.accounts[c] {
				f(&tr.accounts[c][k])
			}
		})
	}
	wg.Wait()
}

// writeAll gives every key a value through one node, or deletes it.
func (tr *trial) writeAll(node int, value string) {
	tr.eachAccount(func(a *account) {
		if err := tr.write(node, a, value); err != nil {
			tr.Errorf("a write on node %d: %v", node, err)
		}
	})
}

func (tr *trial) write(node int, a *account, value string) (err error) {
	if value == "" {
		err = tr.caches[node].Delete(context.Background(), a.key)
	} else {
		err = tr.caches[node].Set(context.Background(), a.key, value)
	}
	if err != nil {
		return err
	}
	a.confirmed = value
	return nil
}

// read reports a wrong answer, and returns the error of a read that has none.
func (tr *trial) read(node int, a *account) error {
	value, err := tr.caches[node].Get(context.Background(), a.key)
	if err != nil && !miss.Is(err) {
		return err
	}
	lost := value == "" && tr.mayLose
	if value != a.confirmed && !lost {
		tr.Errorf("after %v node %d has %q for %s, want %q", time.Since(tr.Start), node, value, a.key, a.confirmed)
	}
	return nil
}

// readAll wants the right answer for every key from these nodes.
func (tr *trial) readAll(nodes ...int) {
	for _, node := range nodes {
		tr.eachAccount(func(a *account) {
			if err := tr.read(node, a); err != nil {
				tr.Errorf("after %v a read on node %d: %v", time.Since(tr.Start), node, err)
			}
		})
	}
}

func (tr *trial) pause(nodes ...int) {
	for _, node := range nodes {
		tr.paused[node].Store(true)
		tr.nodes[node].Freeze()
	}
}

func (tr *trial) resume(nodes ...int) {
	for _, node := range nodes {
		if tr.paused[node].Swap(false) {
			tr.nodes[node].Thaw()
		}
	}
}

func (tr *trial) resumeAll() {
	for node := range tr.nodes {
		tr.resume(node)
	}
}
