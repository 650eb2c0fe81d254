//go:build long

package patience

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/miss"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

var five = shape{nodes: 5, backups: 1}

// keysOfFirstTwo returns keys that only the nodes 0 and 1 have.
func (tr *trial) keysOfFirstTwo(cache string, count int) (keys []string) {
	for i := 0; len(keys) < count; i++ {
		key := fmt.Sprint("key", i)
		holders := node.Of(tr.nodes[0]).Holders(tr.nodes[0].Where(cache, key).Slot)
		if slices.Contains(holders, "n1") && slices.Contains(holders, "n2") {
			keys = append(keys, key)
		}
	}
	return keys
}

// loseFirstTwo pauses the nodes 0 and 1, and waits until the others have gone on without them.
func (tr *trial) loseFirstTwo() {
	tr.pause(0, 1)
	tr.Apart(tr.nodes[2:])
	harness.BackupsRead(tr.T, harness.OnlyNodes(tr.nodes[2:])...)
}

func (tr *trial) must(err error) {
	tr.T.Helper()
	if err != nil {
		tr.Errorf("%v", err)
	}
}

func TestSimDoubtIsNoMiss(t *testing.T) { eachSeed(t, five, doubtIsNoMiss) }

func doubtIsNoMiss(tr *trial) {
	ctx, c := context.Background(), tr.nodes[2].Keep
	keys := tr.keysOfFirstTwo("keep", 5)
	kept, set, deleted, removed, loaded := keys[0], keys[1], keys[2], keys[3], keys[4]
	for _, key := range keys[:4] {
		tr.must(c.Set(ctx, key, []byte("old")))
	}
	read, err := c.Read(ctx, kept)
	tr.must(err)
	tr.loseFirstTwo()
	for _, n := range tr.nodes[2:] {
		_, err := n.Keep.Get(ctx, kept)
		tr.wantUnavailable("Get", err, "silent")
		_, err = n.Keep.GetMany(ctx, keys)
		tr.wantUnavailable("GetMany", err, "silent")
	}
	_, updateErr := c.Update(ctx, kept, func([]byte, bool) ([]byte, error) { return []byte("wrong"), nil })
	_, removeErr := c.Remove(ctx, removed)
	for what, err := range map[string]error{
		"IfAbsent":  c.Set(ctx, kept, []byte("wrong"), cluster.IfAbsent()),
		"IfPresent": c.Set(ctx, kept, []byte("wrong"), cluster.IfPresent()),
		"SetIf":     c.SetIf(ctx, kept, []byte("wrong"), read.Version),
		"Touch":     c.Touch(ctx, kept, time.Hour),
		"Update":    updateErr,
		"Remove":    removeErr,
	} {
		tr.wantUnavailable(what, err, "silent")
		if errors.Is(err, cluster.ErrNotFound) {
			tr.Errorf("%s: %v", what, err)
		}
	}
	tr.must(c.Set(ctx, set, []byte("new")))
	tr.must(c.Delete(ctx, deleted))
	if _, err := c.Get(ctx, deleted); !miss.Is(err) {
		tr.Errorf("a deleted key: %v", err)
	}
	_, err = c.GetOrLoad(ctx, loaded, func(context.Context) ([]byte, error) { return []byte("new"), nil })
	tr.must(err)

	tr.resumeAll()
	time.Sleep(recovery)
	for key, want := range map[string]string{kept: "old", set: "new", deleted: "", removed: "", loaded: "new"} {
		if got, err := tr.nodes[0].Keep.Get(ctx, key); string(got) != want || errors.Is(err, cluster.ErrUnavailable) {
			tr.Errorf("afterwards %s is %q, %v; want %q", key, got, err, want)
		}
	}
}

func TestSimCounterOutlastsSilentHolders(t *testing.T) {
	eachSeed(t, five, func(tr *trial) {
		ctx, key := context.Background(), tr.keysOfFirstTwo("counters", 1)[0]
		counter := harness.Patient(harness.Open(tr.T, tr.nodes[2].Node, "counters", cluster.Options[int64]{}), 8*time.Second)
		_, err := cluster.Add(ctx, counter, key, 1000)
		tr.must(err)
		tr.loseFirstTwo()
		time.AfterFunc(3*time.Second, tr.resumeAll)
		if sum, err := cluster.Add(ctx, counter, key, 1); sum != 1001 {
			tr.Errorf("the sum is %d, %v", sum, err)
		}
	})
}

func TestSimSessionsWaitForSilentHolders(t *testing.T) { eachSeed(t, five, sessionsWait) }

func sessionsWait(tr *trial) {
	tokens, end := tr.keysOfFirstTwo("logins", 2), time.Now().Add(time.Hour)
	store, err := scsstore.New(tr.nodes[2].Node, scsstore.Options{Name: "logins"})
	tr.must(err)
	tr.must(store.Commit(tokens[0], []byte("before"), end))
	tr.loseFirstTwo()
	var login sync.WaitGroup
	login.Go(func() { tr.must(store.Commit(tokens[1], []byte("meanwhile"), end)) })
	_, _, err = store.Find(tokens[0])
	tr.wantUnavailable("Find", err, "silent")
	login.Wait()
	time.AfterFunc(2*time.Second, tr.resumeAll)
	for _, token := range tokens {
		if _, found, err := store.Find(token); !found {
			tr.Errorf("a session is not found: %v", err)
		}
	}
}

func TestSimDoubtPassesToAJoinerAndEnds(t *testing.T) {
	eachSeed(t, five, doubtPassesToAJoiner)
}

func doubtPassesToAJoiner(tr *trial) {
	keys := tr.keysOfFirstTwo("keep", 40)
	tr.loseFirstTwo()
	tr.Drop(tr.nodes[0])
	tr.Drop(tr.nodes[1])
	defer tr.Use(tr.nodes[0])
	defer tr.Use(tr.nodes[1])
	joiner := tr.Join("joiner")
	var reads sync.WaitGroup // each waits for as long as it may
	for _, key := range keys {
		reads.Go(func() {
			_, err := joiner.Keep.Get(context.Background(), key)
			tr.wantUnavailable("Get", err, "silent")
		})
	}
	reads.Wait()
	time.Sleep(cluster.DefaultPatience)
	for _, key := range keys {
		if _, err := joiner.Keep.Get(context.Background(), key); !miss.Is(err) {
			tr.Errorf("after the patience: %v", err)
		}
	}
}

func TestSimListingsAreCompleteOrFail(t *testing.T) {
	eachSeed(t, five, listingsWait)
}

func listingsWait(tr *trial) {
	ctx, n := context.Background(), tr.nodes[2]
	tr.must(n.Keep.Set(ctx, tr.keysOfFirstTwo("keep", 1)[0], []byte("old"), cluster.Tags("tag")))
	tr.loseFirstTwo()
	_, _, err := n.Keep.KeysPage(ctx, 0, 10)
	tr.wantUnavailable("KeysPage", err, "silent")
	_, err = harness.KeysWithTag(ctx, n.Keep, "tag")
	tr.wantUnavailable("KeysWithTag", err, "silent")
	_, err = n.CountKeys(ctx, "keep")
	tr.wantUnavailable("CountKeys", err, "cannot be counted")

	tr.resumeAll()
	time.Sleep(recovery)
	if keys, err := harness.KeysWithTag(ctx, n.Keep, "tag"); len(keys) != 1 || err != nil {
		tr.Errorf("afterwards the keys are %q, %v", keys, err)
	}
}

func TestSimLockGetsNoSecondHolder(t *testing.T) {
	eachSeed(t, five, func(tr *trial) {
		ctx, name := context.Background(), tr.keysOfFirstTwo("jobs", 1)[0]
		options := lock.Options{Name: "jobs", TTL: time.Minute}
		first, err := lock.New(tr.nodes[2].Node, options)
		tr.must(err)
		second, err := lock.New(tr.nodes[3].Node, options)
		tr.must(err)
		held, err := first.Lock(ctx, name)
		tr.must(err)
		tr.loseFirstTwo()
		withinPatience, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err = second.TryLock(withinPatience, name)
		tr.wantUnavailable("TryLock", err, "silent")
		tr.resumeAll()
		time.Sleep(recovery)
		tr.must(context.Cause(held.Context()))
		tr.must(held.Unlock(ctx))
	})
}
