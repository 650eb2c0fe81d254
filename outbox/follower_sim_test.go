//go:build long

package outbox

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

const (
	promisedDelay = 250 * time.Millisecond
	pastExpiry    = expireAfter + 2*time.Second
)

var stories = map[string]func(*world){
	"a deploy": func(w *world) {
		a, b, c := w.three()
		w.raiseAll()
		time.Sleep(promisedDelay)
		w.expect("applied by the standbys", b.follower.Stats().Applied+c.follower.Stats().Applied, 0)
		for _, old := range []*replica{a, b, c} {
			next := w.join()
			w.Leave(old.SimNode)
			w.expect("Wait after Leave", old.follower.Wait(w.T.Context()), ErrClosed)
			w.expectCurrent(next)
			w.raiseAll()
			time.Sleep(promisedDelay)
			w.expectCurrent(next)
			w.expect("records", w.db.backlog(), 0)
		}
		w.expect("clears", w.clears(), 0)
	},
	"a Leave during a removal": func(w *world) {
		a, b, _ := w.three()
		removing := make(chan struct{})
		a.db.hooks.Store("Delete", func() {
			close(removing)
			time.Sleep(2 * time.Second)
		})
		w.raiseAll()
		<-removing
		w.Leave(a.SimNode)
		w.expectCurrentAfterWait(b)
	},
	"a commit during a round": func(w *world) {
		a, _, _ := w.three()
		a.awaitRead()
		w.raiseAll()
		w.expectCurrentAfterWait(a)
		w.raiseAll()
		w.expectCurrentAfterWait(w.all[1])
	},
	"a load in flight": func(w *world) {
		a, b, c := w.three()
		for _, change := range []func(){
			func() { w.db.add("rows", kindKey, "0") },
			func() { w.db.add("rows", kindTag, "0") },
			func() { w.db.add("rows", kindAll, "") },
		} {
			for _, reader := range []*replica{a, b, c} {
				w.expect("Delete", a.caches[0].Delete(w.T.Context(), "0"), nil)
				queried := make(chan struct{})
				a.db.hooks.Store("Load", func() {
					close(queried)
					time.Sleep(500 * time.Millisecond)
				})
				var loading sync.WaitGroup
				loading.Go(func() { _, _ = a.caches[0].Get(w.T.Context(), "0") })
				<-queried
				w.db.locked(func() {
					w.db.rows["0"]++
					w.db.add("lists", kindTag, "0")
					change()
				})
				w.expectCurrentAfterWait(reader)
				loading.Wait()
				w.expectCurrent(reader)
			}
		}
	},
	"removals fail": func(w *world) {
		a, b, _ := w.three()
		a.refuses.Store(true)
		w.raiseAll()
		time.Sleep(takeoverAfter + 2*renewEvery)
		w.expectCurrent(b)
	},
	"the database is down": func(w *world) {
		a, b, c := w.three()
		for _, r := range w.all {
			r.db.down.Store(true)
		}
		w.raiseAll()
		time.Sleep(pollEvery) // a round that is under way may still succeed
		w.expectFailure(a, errDown.Error())
		for _, r := range []*replica{c, b, a} {
			r.db.down.Store(false)
			w.expectCurrentAfterWait(r)
		}
		w.expect("clears", w.clears(), 0)
	},
	"a trigger is disabled": func(w *world) {
		a := w.join()
		w.expectCurrent(a)
		w.db.locked(func() { w.db.noTrigger = true })
		w.raiseAll()
		time.Sleep(inspectEvery + time.Second)
		w.expectCurrent(a)
		w.expectFailure(a, "no trigger")
		w.expectCurrent(a)
		w.raiseAll()
		w.db.locked(func() { w.db.noTrigger = false })
		w.expectCurrentAfterWait(a)
	},
	"a long pause": func(w *world) {
		a, b, _ := w.three()
		a.Freeze()
		w.raiseAll()
		time.Sleep(2 * pastExpiry)
		w.expectCurrent(b)
		w.expect("records", w.db.backlog(), 0)
		a.Thaw()
		w.expectCurrentAfterWait(a)
		w.expect("clears", w.clears(), 0)
	},
	"a partition": func(w *world) {
		a, b, c := w.three()
		w.cutOff(c)
		w.expectCurrent(a, c)
		w.raiseAll()
		time.Sleep(promisedDelay)
		w.expectCurrent(a, b, c)
		time.Sleep(time.Second)
		w.expect("records", w.db.backlog(), 2*rowCount)
		w.expect("applied", a.follower.Stats().Applied, 2*rowCount)
		w.expect("outside", a.follower.Stats().Outside, 1)
		for _, r := range w.all { // so the sides merge between two rounds
			r.db.down.Store(true)
		}
		time.Sleep(pollEvery)
		w.Net.Heal()
		w.Settled()
		for _, r := range w.all {
			r.db.down.Store(false)
			w.expectCurrentAfterWait(r)
		}
		w.expect("records", w.db.backlog(), 0)
		w.expect("applied again after the merge", a.follower.Stats().Applied > 2*rowCount, true)
		w.expect("clears", w.clears(), 0)
	},
	"a partition during a removal": func(w *world) {
		w.Change = harness.EachSideServes(w.Change)
		a, _, c := w.three()
		for _, r := range w.all[1:] {
			r.db.down.Store(true)
		}
		a.db.hooks.Store("Delete", func() { w.cutOff(c) })
		w.raiseAll()
		time.Sleep(2 * pastExpiry)
		c.db.down.Store(false)
		w.expectCurrentAfterWait(c)
	},
	"a backlog in a partition": func(w *world) {
		a, b := w.join(), w.follow(w.alone("b"))
		w.expectCurrent(a, b)
		w.db.locked(func() {
			for range maxBacklog + 1 {
				w.db.add("rows", kindKey, "other")
			}
		})
		w.raiseAll()
		w.expectCurrentAfterWait(a, b)
		w.expect("the backlog is short", w.db.backlog() < 3*rowCount, true)
	},
	"many tags": func(w *world) {
		a := w.join()
		for clears, different := range []int{maxTags, maxTags + 1} {
			w.db.locked(func() {
				for i := range 2 * maxTags {
					w.db.add("lists", kindTag, fmt.Sprint(i%different))
				}
			})
			w.expectCurrentAfterWait(a)
			w.expect("clears", w.clears(), clears)
		}
	},
	"a namesake alone": func(w *world) {
		a, b, _ := w.three()
		twin := w.alone(b.Name())
		w.expectCurrent(twin)
		w.raiseAll()
		w.expectCurrentAfterWait(a)
		w.expectCurrent(w.follow(twin))
		w.raiseAll()
		w.expectCurrentAfterWait(a, twin)
	},
	"a lapse just before a read": func(w *world) {
		a, b := w.join(), w.follow(w.alone("b"))
		w.expectCurrent(a, b)
		b.awaitRead() // so the next round is that of Wait
		b.db.hooks.Store("records", func() {
			w.db.locked(func() { w.db.followers[1].expires = time.Now() })
			time.Sleep(time.Second)
		})
		w.raiseAll()
		w.expectCurrentAfterWait(b)
	},
	"a whole cluster lapses": func(w *world) {
		a, b, c := w.three()
		w.follow(w.alone("d"))
		for _, r := range []*replica{a, b, c} {
			r.db.down.Store(true)
		}
		w.raiseAll()
		time.Sleep(pastExpiry)
		b.db.hooks.Store("records", func() { b.db.down.Store(true) }) // it registers, and gets no further
		b.db.down.Store(false)
		time.Sleep(time.Second)
		a.db.down.Store(false)
		w.expectCurrentAfterWait(a)
	},
	"a lapsed replica merges": func(w *world) {
		a, b := w.join(), w.follow(w.alone("b"))
		w.expectCurrent(a, b)
		b.db.down.Store(true)
		w.raiseAll()
		time.Sleep(pastExpiry)
		w.Net.Heal()
		w.Settled()
		w.expectCurrentAfterWait(a)
		before := w.clears()
		b.db.down.Store(false)
		w.expectCurrentAfterWait(b, a)
		w.expect("clears", w.clears()-before, 2)
	},
	"an empty replica starts alone, and joins": func(w *world) {
		a, _, _ := w.three()
		d := w.follow(w.alone("d"))
		loads := w.loads()
		w.Net.Heal()
		w.Settled()
		w.expectCurrentAfterWait(d, a)
		w.expect("clears", w.clears(), 0)
		w.expect("loads", w.loads(), loads)
	},
	"an empty replica joins one that has lapsed": func(w *world) {
		empty := w.meetLapsed()
		w.Settled()
		w.expectCurrentAfterWait(empty)
	},
	"an empty replica dies before its postponed Clear": func(w *world) {
		empty := w.meetLapsed()
		next := w.join()
		empty.db.down.Store(true)
		w.Kill(empty.SimNode)
		time.Sleep(time.Minute)
		w.expectCurrentAfterWait(next)
	},
	// They are all applied again when the replacement joins.
	"a killed replica holds tags back": func(w *world) {
		_, _, killed := w.three()
		killed.db.down.Store(true)
		w.Kill(killed.SimNode)
		for i := range 100 {
			w.db.locked(func() {
				for j := range 20 {
					w.db.add("lists", kindTag, fmt.Sprint(i, "/", j))
				}
			})
			time.Sleep(100 * time.Millisecond)
			if i == 70 {
				w.join()
			}
		}
		w.expect("clears", w.clears(), 0)
	},
	"a lone replica loads while it begins to follow": func(w *world) {
		a, b := w.join(), w.alone("b")
		queried, followed := make(chan struct{}), make(chan struct{})
		b.db.hooks.Store("Load", func() {
			close(queried)
			<-followed
		})
		var loading sync.WaitGroup
		loading.Go(func() { _, _ = b.caches[0].Get(w.T.Context(), "0") })
		<-queried
		w.raiseAll()
		w.expectCurrentAfterWait(a)
		w.follow(b)
		close(followed)
		loading.Wait()
		w.expectCurrent(b)
	},
	"a standby is promoted": func(w *world) {
		_, b, _ := w.three()
		w.db.locked(func() {
			w.db.rows["0"]++
			w.db.hadGap = true
			w.db.timeline++
		})
		w.expectCurrentAfterWait(b)
	},
	"the server crashes": func(w *world) {
		_, b, _ := w.three()
		w.db.locked(func() {
			w.db.rows["0"]++
			w.db.hadGap = true
			w.db.crashes++
		})
		w.expectCurrentAfterWait(b)
	},
	"a backlog beyond one round": func(w *world) {
		a, b := w.join(), w.follow(w.alone("b"))
		w.expectCurrent(a, b)
		b.db.down.Store(true)
		w.db.locked(func() {
			for range 2 * maxCompaction {
				w.db.add("rows", kindKey, "")
			}
		})
		w.raiseAll()
		w.expectCurrentAfterWait(a)
	},
	"costly reads": func(w *world) {
		a, b, _ := w.three()
		const overhead, period = 40 * time.Millisecond, 30 * time.Second
		w.db.locked(func() { w.db.overhead, w.db.reads = overhead, 0 })
		time.Sleep(period)
		w.db.locked(func() {
			w.expect("reads take under a tenth of the time", time.Duration(w.db.reads)*overhead < period/10, true)
		})
		w.raiseAll()
		time.Sleep(restFactor*overhead + promisedDelay)
		w.expectCurrent(b)
		w.raiseAll()
		w.expectCurrentAfterWait(b)
		w.expect("at work", []bool{a.follower.Stats().Working, b.follower.Stats().Working}, []bool{true, false})
	},
	"spare replicas": func(w *world) {
		w.three()
		d, e := w.join(), w.join()
		w.Settled()
		w.expectCurrent(d, e)
		time.Sleep(spareEvery)
		for _, r := range w.all[:3] {
			r.db.down.Store(true) // they stay members, so no event tells the spare ones
		}
		w.raiseAll()
		time.Sleep(takeoverAfter + spareEvery + promisedDelay)
		w.expectCurrent(d, e)
		for _, r := range w.all {
			r.db.down.Store(false)
		}
		time.Sleep(2 * spareEvery)
		e.db.hooks.Store("records", func() { w.Errorf("a spare replica reads records") })
		e.db.hooks.Store("confirm", func() { w.Errorf("a spare replica confirms its registration") })
		e.db.hooks.Store("unfollowed", func() { w.Errorf("a spare replica counts records") })
		time.Sleep(2 * pastExpiry)
		e.db.hooks.Clear()
		w.raiseAll()
		w.expectCurrentAfterWait(e, d)
		w.expect("clears", w.clears(), 0)
	},
	"a spare replica waits beside held records": func(w *world) {
		w.three()
		spare := w.join()
		w.Settled()
		w.follow(w.alone("outsider"))
		w.db.locked(func() { w.db.add("rows", kindAll, "") })
		for range 3 {
			time.Sleep(2 * spareEvery)
			w.expectCurrentAfterWait(spare)
			w.expect("records", w.db.backlog(), 1)
			w.expect("its clears", spare.follower.Stats().Clears, 1)
		}
	},
	"counting is costly": func(w *world) {
		a := w.join()
		a.db.hooks.Store("unfollowed", func() { time.Sleep(time.Minute / countFactor) })
		time.Sleep(inspectEvery + time.Second)
		var counted atomic.Bool
		a.db.hooks.Store("unfollowed", func() { counted.Store(true) })
		for _, want := range []bool{false, true} {
			time.Sleep(45 * time.Second)
			w.expect("counted again", counted.Load(), want)
		}
	},
	"a local cache loads during a removal": func(w *world) {
		w.db.hasLocal = true
		a, b, _ := w.three()
		a.db.hooks.Store("Delete", func() { _, _ = b.copies.Get(w.T.Context(), "0") })
		w.raiseAll()
		w.expectCurrentAfterWait(a, b)
	},
	"a local cache loads while removals fail": func(w *world) {
		w.db.hasLocal = true
		a := w.join()
		w.expectCurrent(a)
		a.refuses.Store(true)
		w.raiseAll()
		time.Sleep(promisedDelay)
		_, _ = a.copies.Get(w.T.Context(), "0")
		a.refuses.Store(false)
		w.expectCurrentAfterWait(a)
	},
	"a local cache loads during the first Clear": func(w *world) {
		w.db.hasLocal = true
		a := w.open(w.Join("a"))
		w.expectCurrent(a)
		w.db.locked(func() { w.db.rows["0"]++ })
		a.db.hooks.Store("Clear", func() { _, _ = a.copies.Get(w.T.Context(), "0") })
		w.expectCurrent(w.follow(a))
	},
	"a shared cache loads during a removal": func(w *world) {
		w.db.isNested = true
		a, b, _ := w.three()
		for range 20 { // a random order is often right
			a.db.hooks.Store("Delete", func() { _, _ = b.caches[1].Get(w.T.Context(), "0") })
			w.db.raise("0")
			w.expectCurrentAfterWait(a)
		}
	},
	"a shared cache loads while removals fail": func(w *world) {
		w.db.isNested = true
		a := w.join()
		w.expectCurrent(a)
		a.refuses.Store(true)
		w.raiseAll()
		time.Sleep(promisedDelay)
		_, _ = a.caches[1].Get(w.T.Context(), "0")
		a.refuses.Store(false)
		w.expectCurrentAfterWait(a)
	},
	"a shared cache loads during the first Clear": func(w *world) {
		w.db.isNested = true
		a := w.open(w.Join("a"))
		w.expectCurrent(a)
		w.db.locked(func() { w.db.rows["0"]++ })
		a.db.hooks.Store("Clear", func() { _, _ = a.caches[1].Get(w.T.Context(), "0") })
		w.expectCurrent(w.follow(a))
	},
	"later caches are cleared once while removals fail": func(w *world) {
		w.db.hasLocal = true
		a := w.join()
		before := w.clears()
		a.refuses.Store(true)
		w.db.locked(func() {
			w.db.add("rows", kindKey, "0")
			w.db.add("lists", kindAll, "")
			w.db.add("copies", kindAll, "")
		})
		time.Sleep(10 * pollEvery)
		w.expect("clears during the failure", w.clears()-before, 2)
		a.refuses.Store(false)
		w.expectCurrentAfterWait(a)
		w.expect("clears after it", w.clears()-before, 4)
	},
	"only the outer cache has a witness": func(w *world) {
		w.db.isNested = true
		a := w.open(w.Join("a"))
		a.db.self.Caches = []string{"lists"}
		w.expectCurrent(w.follow(a))
		b := w.open(w.Join("b"))
		w.Settled()
		w.db.locked(func() { w.db.rows["0"]++ })
		w.expectCurrent(w.follow(b))
	},
	"a lone replica has used only the inner cache": func(w *world) {
		w.join()
		b := w.alone("b")
		_, _ = b.caches[0].Get(w.T.Context(), "0")
		w.expect("clears", w.follow(b).follower.Stats().Clears, 1)
	},
	"a confirmation fails after the Clears": func(w *world) {
		a := w.open(w.Join("a"))
		a.db.hooks.Store("confirm", func() {
			a.db.down.Store(true)
			time.AfterFunc(time.Second, func() { a.db.down.Store(false) })
		})
		w.expect("clears", w.follow(a).follower.Stats().Clears, 2)
	},
	"the status": func(w *world) {
		a := w.join()
		monitor := health.Watch(a.Node)
		expect := func(after time.Duration, name, evidence string) {
			time.Sleep(after + 6*time.Second)
			conditions := monitor.Verdict(w.T.Context()).Conditions
			conditions = slices.DeleteFunc(conditions, func(c health.Condition) bool { return !strings.HasPrefix(c.Name, "outbox") })
			if text := fmt.Sprint(conditions); !strings.Contains(text, name) || !strings.Contains(text, evidence) {
				w.Errorf("got %s, want %s with %q", text, name, evidence)
			}
		}
		a.db.down.Store(true)
		expect(lateAfter, "outbox_behind", errDown.Error())
		a.db.down.Store(false)
		w.db.locked(func() { w.db.warnings = []Warning{{"orders_2", noTriggers}} })
		expect(inspectEvery, "outbox_incomplete", "orders_2")
		w.db.locked(func() { w.db.warnings = nil })
		expect(inspectEvery, "[]", "")
		w.follow(w.alone("b"))
		w.db.locked(func() { w.db.log = append(w.db.log, record{Cache: "rows", Kind: kindKey, Age: time.Minute}) })
		expect(0, "outbox_behind", "outside this cluster: 1")
	},
	"a restart with data folders": func(w *world) {
		replicas := restartWithFolders(w, func() { w.db.raise("0") })
		w.expectCurrent(replicas[0])
		w.expect("loads", replicas[0].loads.Load(), 2)
	},
	"data folders that have missed records": func(w *world) {
		w.expectCurrent(restartWithFolders(w, func() {
			w.raiseAll()
			w.Leave(w.join().SimNode)
		})...)
	},
	"data folders that have missed a disabled trigger": func(w *world) {
		w.expectCurrent(restartWithFolders(w, func() {
			w.db.locked(func() { w.db.noTrigger = true })
			w.raiseAll()
			w.db.locked(func() { w.db.noTrigger = false })
		})...)
	},
}

// restartWithFolders warms three replicas, stops them, and starts them again.
func restartWithFolders(w *world, meanwhile func()) []*replica {
	folder := w.T.TempDir()
	var together sync.WaitGroup
	startAll := func() (replicas []*replica) {
		for _, name := range []string{"a", "b", "c"} {
			n := w.StartOn(w.Host(), name, w.Addrs(), func(c *cluster.Config) { c.DataDir = filepath.Join(folder, name) })
			w.Use(n)
			r := w.open(n)
			replicas = append(replicas, r)
			together.Go(func() {
				<-harness.Joined(n.Node)
				w.follow(r)
			})
		}
		together.Wait()
		return replicas
	}
	replicas := startAll()
	w.Settled()
	for _, r := range replicas { // only the last registration stays
		w.raiseAll()
		w.expectCurrentAfterWait(r)
		w.expect("Close", r.follower.Close(w.T.Context()), nil)
	}
	for _, r := range replicas {
		together.Go(func() { w.Leave(r.SimNode) })
	}
	together.Wait()
	meanwhile()
	return startAll()
}

func TestOverflowIsNeverSkipped(t *testing.T) {
	f := Follower{loop: loopState{provisional: make(map[identity]bool)}}
	due := f.skipProvisional(make([]record, maxBacklog+1), map[identity]bool{{}: true})
	if len(due) <= maxBacklog {
		t.Errorf("%d records are due, which no longer stand for the unread ones", len(due))
	}
}

func TestSimStories(t *testing.T) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			simulate(t, 1, story)
		})
	}
}

// Rows change during random faults. No read after a Wait is behind what was committed before that Wait.
func TestSimRandomFaults(t *testing.T) {
	seeds := uint64(1)
	if slow.IsLong() {
		seeds = 2
	}
	harness.EachSeed(t, seeds, func(t *testing.T, seed uint64) { simulate(t, seed, runRandomFaults) })
}

func runRandomFaults(w *world) {
	random := rand.New(rand.NewPCG(w.Seed, 0))
	w.Full = w.Seed%4 == 3
	w.db.hasLocal = true
	w.db.isNested = w.Seed%2 == 0
	a, b, c := w.three()
	live := []*replica{a, b, c}
	var checked atomic.Int64
	for range 3 {
		i := random.IntN(len(live))
		fault, losesDatabase := random.IntN(5), harness.OneIn(random, 2)
		w.T.Logf("%v: fault %d of %s, loses the database: %v", time.Since(w.Start), fault, live[i].Name(), losesDatabase)
		switch fault {
		case 0:
			live[i].Freeze()
		case 1, 2:
			w.Isolate(live[i].SimNode)
		default:
			live[i].db.down.Store(true)
			w.Kill(live[i].SimNode)
			if fault == 3 {
				live[i] = w.join()
			} else {
				live[i] = w.follow(w.alone(fmt.Sprint("n", len(w.all))))
			}
			w.expectCurrent(live[i])
		}
		live[i].db.down.Store(losesDatabase)
		ctx, stop := context.WithCancel(w.T.Context())
		var users sync.WaitGroup
		for _, r := range live {
			own := rand.New(rand.NewPCG(random.Uint64(), 0))
			users.Go(func() { checked.Add(w.useUntil(ctx, r, own)) })
		}
		time.Sleep(harness.Between(random, time.Second, 40*time.Second))
		live[i].Thaw()
		w.Net.Heal()
		time.Sleep(harness.Between(random, time.Second, 20*time.Second))
		live[i].db.down.Store(false)
		w.Settled()
		stop()
		users.Wait()
		time.Sleep(witnessWait + 2*renewEvery)
		w.expectCurrent(live...)
	}
	time.Sleep(pastExpiry)
	w.expect("records", w.db.backlog(), 0)
	w.expect("enough reads were checked", checked.Load() > 100, true)
}

// useUntil changes and reads random rows, and returns how many reads it has checked.
func (w *world) useUntil(ctx context.Context, r *replica, random *rand.Rand) (checked int64) {
	for ; ctx.Err() == nil; time.Sleep(harness.Between(random, time.Millisecond, 600*time.Millisecond)) {
		key := fmt.Sprint(random.IntN(rowCount))
		if harness.OneIn(random, 4) {
			w.db.raise(key)
		}
		want := w.db.row(key)
		if r.follower.Wait(ctx) != nil {
			continue
		}
		for _, cache := range r.readers() {
			got, err := cache.Get(ctx, key)
			if err != nil {
				continue
			}
			checked++
			if got < want {
				w.Errorf("%v: after Wait, %s has %d for %s/%s, want %d", time.Since(w.Start), r.Name(), got, cache.Name(), key, want)
			}
		}
	}
	return checked
}

// meetLapsed returns a replica that has started alone and empty, when it has just met one that holds old values.
func (w *world) meetLapsed() *replica {
	lapsed, other := w.join(), w.alone("other")
	w.expectCurrent(other) // so it postpones nothing
	w.follow(other)
	w.expectCurrent(lapsed)
	lapsed.db.down.Store(true)
	w.raiseAll()
	time.Sleep(pastExpiry)
	empty := w.follow(w.alone("empty"))
	other.db.down.Store(true)
	w.Kill(other.SimNode)
	w.Net.Heal()
	for len(empty.Members()) < 2 {
		time.Sleep(10 * time.Millisecond)
	}
	return empty
}
