package membership

import (
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
	"github.com/peercache/peercache/tests/tools/slow"
)

// The cluster keeps 2 backups while an older member is there, and 4 before and after. Then four nodes may crash at once.
func TestSimFourBackupsWithoutAnOlderMember(t *testing.T) {
	slow.Test(t)
	const entries = 200
	harness.Simulate(t, 1, sim.LAN(), func(s *harness.Simulation) {
		s.Change = harness.Backups(4)
		s.Cluster(5)
		s.Fill(entries)
		expect := func(backups int, limitedBy string) {
			t.Helper()
			s.Agreed()
			s.BackedUp(backups)
			harness.Eventually(t, "each entry has that many copies", func() bool {
				copies := 0
				for _, n := range s.All() {
					copies += n.Stats().Store.Owned.Entries
				}
				return copies == entries*(1+backups)
			})
			for _, n := range s.All() {
				if st := n.Stats(); st.BackupsWanted != backups || st.BackupsLimitedBy != limitedBy {
					t.Errorf("%s wants %d backups, limited by %q: want %d and %q", n.Name(), st.BackupsWanted, st.BackupsLimitedBy, backups, limitedBy)
				}
			}
			s.NoneLost(entries)
		}
		expect(4, "")

		old := s.JoinWith(s.Host(), "old", func(c *cluster.Config) {
			harness.Env(c).Speaks = wire.Version{Major: 5, Minor: 3}
			c.Backups = 2
		})
		expect(2, "old")
		s.Leave(old)
		expect(4, "")

		for _, n := range s.All()[1:] {
			s.Kill(n)
		}
		s.Agreed()
		s.NoneLost(entries)
	})
}
