//go:build long

package restart

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
)

// A node that has handed everything over still takes calls while its functions of OnLeave run. If the others
// save their files meanwhile, these would miss a clear that it confirms.
func TestSimNoClearAfterOthersHaveSaved(t *testing.T) {
	for name, remove := range map[string]func(ctx context.Context, member, client *machine) error{
		"Clear":             func(ctx context.Context, m, _ *machine) error { return m.cache().Clear(ctx) },
		"InvalidateTags":    func(ctx context.Context, m, _ *machine) error { return m.cache().InvalidateTags(ctx, "user") },
		"Clear of a client": func(ctx context.Context, _, m *machine) error { return m.cache().Clear(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 4, func(s *site, m ...*machine) {
				members, client := m[:3], m[3]
				client.change = func(c *cluster.Config) { c.Client = true }
				s.start(members...)
				s.agreed(members...)
				s.start(client)
				s.must(m[0].cache().Set(ctx, "key", "value", cluster.Tags("user")))
				removed := make(chan error, 1)
				node.Of(m[0].node()).OnLeave(func(context.Context) {
					s.stop(members[1:]...)
					time.Sleep(time.Second)                                  // for the goodbyes
					limited, cancel := context.WithTimeout(ctx, time.Second) // so that the call ends before its node
					defer cancel()
					removed <- remove(limited, m[0], client)
					_ = m[0].run.Load().die()
				})
				_ = m[0].leave() // it dies before it saves
				err := <-removed
				s.start(members...)
				if value := s.get(m[1], "key"); !errors.Is(err, cluster.ErrUnavailable) || value != "value" {
					s.T.Errorf("the call returns %v, and then the key has %q: want ErrUnavailable and the value", err, value)
				}
			})
		})
	}
}
