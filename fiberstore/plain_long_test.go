//go:build long

package fiberstore

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The third replica hangs while the others use keys of all owners.
func TestSimPlainOutlastsAPause(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		s.BackedUp(1)
		ctx, end := context.Background(), time.Now().Add(12*time.Second)
		time.AfterFunc(time.Second, nodes[2].Freeze)
		time.AfterFunc(10*time.Second, nodes[2].Thaw)
		replicas := []*Plain{openPlain(t, nodes[0].Node), openPlain(t, nodes[1].Node)}
		var users sync.WaitGroup
		for user := range 40 {
			users.Go(func() { // as FixedWindow does, both replicas write one key
				time.Sleep(time.Second - time.Duration(user%8)*200*time.Microsecond)
				for range 3 {
					if err := replicas[user%2].Set(fmt.Sprint("shared ", user/4), []byte{byte(user)}, time.Minute); err != nil {
						t.Error(err)
					}
				}
			})
			users.Go(func() {
				p := replicas[user%2]
				time.Sleep(time.Second - time.Duration(user)*300*time.Microsecond) // some calls are in flight when it hangs
				for hits := int64(1); time.Now().Before(end); hits++ {
					key := fmt.Sprint(user, " ", hits)
					count, _, counting := p.IncrementWithContext(ctx, fmt.Sprint(user), 1, time.Minute)
					missing, missed := p.Get(key)
					stored := p.Set(key, []byte(key), time.Minute)
					got, read := p.Get(key)
					if err := errors.Join(counting, missed, stored, read, p.Delete(key)); err != nil {
						t.Error(err)
					}
					if count < hits || count > hits+1 || missing != nil || string(got) != key {
						t.Errorf("hit %d has the count %d, and reads %q and %q", hits, count, missing, got)
					}
					time.Sleep(500 * time.Millisecond)
				}
			})
		}
		users.Wait()
		for _, p := range replicas {
			if failed := p.c.Stats().FailedWrites; failed > 0 {
				t.Errorf("%d writes count as failed", failed)
			}
		}
	})
}

func TestFullPlainForgetsNoAnswer(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		node := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Memory = 16 << 20 })[0]
		answers, err := NewPlain(node, PlainOptions{Name: "answers", NeverEvict: true})
		must(t, err)
		pages, value := openPlain(t, node), make([]byte, 32<<10)
		var stored []string
		for i := range 1000 {
			key := fmt.Sprint(i)
			must(t, pages.Set(key, value, time.Hour))
			if err := answers.Set(key, value, time.Hour); !errors.Is(err, cluster.ErrFull) {
				must(t, err)
				stored = append(stored, key)
			}
		}
		if len(stored) == 0 {
			t.Error("no answer was stored")
		}
		for _, key := range stored {
			if got, err := answers.Get(key); got == nil {
				t.Fatalf("answer %s is forgotten, error %v", key, err)
			}
		}
	})
}
