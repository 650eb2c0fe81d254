package patience

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/miss"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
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
	shape   shape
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
	inDoubt   []string // writes that have failed since then
}

var three = shape{nodes: 3, backups: 1}

func eachSeed(t *testing.T, sh shape, story func(*trial)) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) { simulate(t, seed, sh, story) })
}

func simulate(t *testing.T, seed uint64, sh shape, story func(*trial)) *harness.Simulation {
	t.Helper()
	return harness.Simulate(t, seed, sim.LAN(), func(s *harness.Simulation) {
		s.Quiet = true
		tr := &trial{Simulation: s, shape: sh, paused: make([]atomic.Bool, sh.nodes)}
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
		for _, n := range tr.nodes {
			tr.caches = append(tr.caches, openLedger(s, n))
		}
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

func openLedger(s *harness.Simulation, n *harness.SimNode) *cluster.Cache[string] {
	return harness.OpenEach(s.T, []*cluster.Node{n.Node}, "ledger", cluster.Options[string]{WriteTimeout: 8 * time.Second})[0]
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
		a.inDoubt = append(a.inDoubt, value)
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
	if value != a.confirmed && !slices.Contains(a.inDoubt, value) && !lost {
		tr.Errorf("after %v node %d has %q for %s, want %q or one of %q", time.Since(tr.Start), node, value, a.key, a.confirmed, a.inDoubt)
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

// endure makes calls while the faults run side by side. Calls may fail until shortly after the last fault has ended.
func (tr *trial) endure(faults ...func()) {
	var healed atomic.Bool
	ctx, stop := context.WithCancel(context.Background())
	var calling, troubling sync.WaitGroup
	for c := range tr.accounts {
		calling.Go(func() { tr.call(ctx, c, &healed) })
	}
	time.Sleep(300 * ms)
	for _, fault := range faults {
		troubling.Go(fault)
	}
	troubling.Wait()
	time.Sleep(recovery)
	healed.Store(true)
	time.Sleep(time.Second)
	stop()
	calling.Wait()
	for node := range tr.nodes {
		tr.readAll(node)
	}
	tr.BackedUp(tr.shape.backups)
}

// call is one client. A third of them only read, so that calls go on while writes wait. Half of the keys are never written again.
func (tr *trial) call(ctx context.Context, client int, healed *atomic.Bool) {
	r := rand.New(rand.NewPCG(tr.Seed, uint64(client)+uint64(time.Since(tr.Start))))
	for ctx.Err() == nil {
		time.Sleep(harness.Between(r, 20*ms, 300*ms))
		node, k := r.IntN(len(tr.nodes)), r.IntN(keysPerClient)
		if tr.paused[node].Load() {
			continue
		}
		a, mustSucceed := &tr.accounts[client][k], healed.Load()
		var err error
		switch {
		case client%3 == 0 || k%2 == 0 || harness.OneIn(r, 2):
			err = tr.read(node, a)
		case harness.OneIn(r, 3):
			err = tr.write(node, a, "")
		default:
			err = tr.write(node, a, time.Since(tr.Start).String())
		}
		if err != nil && mustSucceed {
			tr.Errorf("after %v, when the trouble was over, a call on node %d: %v", time.Since(tr.Start), node, err)
		}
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
