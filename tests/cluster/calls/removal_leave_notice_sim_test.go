//go:build long

package calls

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

// A node loses its quorum with its goodbye. It cannot repeat a removal that fails then, so the error must say that it is closed.
func TestSimRemovalsDuringTheGoodbyeEndWithErrClosed(t *testing.T) {
	ctx := context.Background()
	for _, name := range []string{"local", "Delete", "Remove"} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				var prices priceList
				nodes := s.FencedCluster(2)
				leaver := nodes[0]
				shared := must(harness.NewCache(leaver.Node, "shared", prices.options()))
				own := must(local.New(leaver.Node, "own", local.Options[string, string]{Load: prices.options().Load}))
				remove := map[string]func(key string) error{
					"local":  func(key string) error { return own.Delete(ctx, key) },
					"Delete": func(key string) error { return shared.Delete(ctx, key) },
					"Remove": func(key string) error {
						_, err := shared.Remove(ctx, key)
						return err
					},
				}[name]
				s.MoveAway(nodes[2], 20*time.Millisecond)
				var callers sync.WaitGroup
				for i := range 16 {
					callers.Go(func() {
						var err error
						for err == nil {
							time.Sleep(time.Duration(i+1) * time.Millisecond)
							err = remove(fmt.Sprint("key", i))
						}
						if !errors.Is(err, cluster.ErrClosed) {
							s.Errorf("a removal has failed with %v", err)
						}
					})
				}
				s.Leave(leaver)
				callers.Wait()
			})
		})
	}
}

// Change returns the result of its commit, so only Leave can say that the removal after a late one was cut off.
func TestSimLeaveReportsALateCommitDuringTheGoodbye(t *testing.T) {
	for timeout, isLate := range map[time.Duration]bool{100 * time.Millisecond: true, time.Minute: false} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			var prices priceList
			ctx, nodes := context.Background(), s.FencedCluster(2)
			leaver, options := nodes[0], prices.options()
			options.ChangeTimeout = timeout
			c := must(harness.NewCache(leaver.Node, "prices", options))
			s.MoveAway(nodes[2], 5*time.Millisecond)
			left := make(chan error, 1)
			commit := func(context.Context) error {
				time.Sleep(200 * time.Millisecond)
				s.Drop(leaver)
				go func() { left <- leaver.Leave(ctx) }()
				for !node.Of(leaver.Node).Gate.IsShut() {
					time.Sleep(time.Millisecond)
				}
				return nil
			}
			if err := leaver.Change(ctx, commit, c.ForKeys("key")); err != nil {
				s.T.Fatal(err)
			}
			if err := <-left; (err != nil) != isLate {
				s.Errorf("with a ChangeTimeout of %v, Leave returns %v", timeout, err)
			}
			_ = leaver.Close()
		})
	}
}
