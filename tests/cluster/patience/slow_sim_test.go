package patience

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// In these stories no process dies. So no entry may be lost, no read may be stale, and no miss may be wrong.

var three = shape{nodes: 3, backups: 1}

func eachSeed(t *testing.T, sh shape, story func(*trial)) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) { simulate(t, seed, sh, story) })
}

func TestSimTwoPauseTogether(t *testing.T) { eachSeed(t, three, twoPauseTogether) }

func twoPauseTogether(tr *trial) {
	tr.endure(tr.pausing(0, 0, 3*time.Second), tr.pausing(1, 0, 3*time.Second))
}

func TestSimAllStarve(t *testing.T) { eachSeed(t, three, allStarve) }

func allStarve(tr *trial) {
	starving := func(node int) func() { return tr.starving(node, 500*ms, 2500*ms, 30*time.Second) }
	tr.endure(starving(0), starving(1), starving(2))
}

// One replica has requests, and the platform freezes the idle ones.
func TestSimIdleReplicasAreFrozen(t *testing.T) {
	eachSeed(t, three, func(tr *trial) {
		idle := func(node int) func() { return tr.starving(node, 5900*ms, 6100*ms, 40*time.Second) }
		tr.endure(idle(1), idle(2))
	})
}

func TestSimOneWakesEarlyBelowTheFence(t *testing.T) {
	eachSeed(t, shape{nodes: 3, backups: 1, fence: 2}, oneWakesEarly)
}

func oneWakesEarly(tr *trial) {
	for _, later := range []time.Duration{10 * time.Second, 30 * time.Second} {
		tr.endure(tr.pausing(0, 0, 3*time.Second), tr.pausing(1, 0, later), tr.pausing(2, 0, later))
	}
}

func TestSimTwoPauseInTurns(t *testing.T) { eachSeed(t, shape{nodes: 2, backups: 1}, twoPauseInTurns) }

func twoPauseInTurns(tr *trial) {
	tr.endure(tr.pausing(1, 0, 3500*ms), tr.pausing(0, 3000*ms, 13000*ms), tr.pausing(1, 11500*ms, 21000*ms))
}

func TestSimOneHasNoNetwork(t *testing.T) { eachSeed(t, three, oneHasNoNetwork) }

func oneHasNoNetwork(tr *trial) {
	r := rand.New(rand.NewPCG(tr.Seed, 0))
	tr.endure(tr.isolating(0, harness.Between(r, 2*time.Second, 5*time.Second)))
	tr.endure(tr.isolating(1, harness.Between(r, 5*time.Second, 12*time.Second)))
}

// Any set of nodes is paused or starved, and one may be cut off, for less than the patience. Meanwhile nodes come and go.
func TestSimAnyNodesAreSlow(t *testing.T)     { anyNodesAreSlow(t, 8, false) }
func TestSimAnyFullNodesAreSlow(t *testing.T) { anyNodesAreSlow(t, 3, true) }

func anyNodesAreSlow(t *testing.T, seeds uint64, full bool) {
	harness.EachSeed(t, seeds, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 1))
		sh := shape{nodes: 2 + r.IntN(5), backups: r.IntN(3), full: full}
		sh.spares = 2 * sh.nodes
		if harness.OneIn(r, 4) {
			sh.fence = (sh.nodes+1)/2 + 1 // a majority also with one node more
		}
		t.Log(sh)
		simulate(t, seed, sh, func(tr *trial) {
			if full { // in nearly every slot
				tr.Fill(2000)
				defer tr.NoneLost(2000)
			}
			for round := range 2 {
				deploy, fewest := randomDeploy(tr, r, sh.nodes*(1+round))
				mayCut := fewest > 2 || sh.fence > 0 // equal halves would both serve
				tr.endure(append(randomSlowness(tr, r, mayCut), deploy)...)
			}
		})
	})
}

func randomSlowness(tr *trial, r *rand.Rand, mayCut bool) (faults []func()) {
	for _, node := range someOf(r, tr.serving()) {
		from := time.Duration(r.IntN(5000)) * ms
		length := harness.Between(r, 800*ms, 8*time.Second)
		switch {
		case mayCut && harness.OneIn(r, 3):
			mayCut = false
			tr.T.Logf("after %v node %d is cut off for %v", time.Since(tr.Start)+from, node, length)
			faults = append(faults, inTurn(func() { time.Sleep(from) }, tr.isolating(node, length)))
		case harness.OneIn(r, 4):
			tr.T.Logf("after %v node %d starves for %v", time.Since(tr.Start), node, length)
			faults = append(faults, tr.starving(node, 300*ms, 2500*ms, length))
		default:
			tr.T.Logf("after %v node %d pauses for %v", time.Since(tr.Start)+from, node, length)
			faults = append(faults, tr.pausing(node, from, from+length))
		}
	}
	return faults
}

// someOf returns at least one of the nodes, in a random order.
func someOf(r *rand.Rand, nodes []int) []int {
	r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes[:1+r.IntN(len(nodes))]
}

// randomDeploy returns a deploy whose new nodes begin with that spare, and the fewest members that it leaves at any time.
func randomDeploy(tr *trial, r *rand.Rand, spare int) (deploy func(), fewest int) {
	fewest = len(tr.serving())
	after := time.Duration(r.IntN(6000)) * ms
	vanish := harness.OneIn(r, 3)
	old := someOf(r, tr.serving())
	var fresh []int
	for i := range min(len(old), tr.shape.nodes) {
		fresh = append(fresh, spare+i)
	}
	kind := []string{"none", "rolling", "rolling", "blue-green", "scale-out", "scale-in"}[r.IntN(6)]
	if tr.shape.fence > 0 { // the fence fits only one size
		kind = "rolling"
	}
	tr.T.Logf("after %v a deploy: %s, old nodes %v, new ones %v, hosts vanish: %v", time.Since(tr.Start)+after, kind, old, fresh, vanish)
	switch kind {
	case "rolling":
		steps := []func(){func() { time.Sleep(after) }}
		for i := range fresh {
			steps = append(steps, tr.replacing(0, fresh[i:i+1], old[i:i+1], vanish))
		}
		return inTurn(steps...), fewest
	case "blue-green":
		return tr.replacing(after, fresh, old[:len(fresh)], vanish), fewest
	case "scale-out":
		return tr.replacing(after, fresh[:min(len(fresh), 2)], nil, vanish), fewest
	case "scale-in":
		old = old[:min(len(old), fewest-1)]
		return tr.replacing(after, nil, old, vanish), fewest - len(old)
	}
	return func() {}, fewest
}
