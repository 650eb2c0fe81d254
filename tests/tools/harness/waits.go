package harness

import (
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

// Agreed waits until all nodes have one table and all slots are served.
func (s *Simulation) Agreed() {
	s.T.Helper()
	WaitAgreed(s.T, OnlyNodes(s.All())...)
}

// Linked waits until every node has a connection to every other.
func (s *Simulation) Linked() {
	s.T.Helper()
	nodes := s.All()
	Eventually(s.T, "all are connected", func() bool {
		for _, n := range nodes {
			if connectedPeers(n.Node) < len(nodes)-1 {
				return false
			}
		}
		return true
	})
}

// Settled waits until no owner fears its predecessor's leases any longer.
func (s *Simulation) Settled() {
	s.Agreed()
	time.Sleep(2*max(s.Near, 0) + time.Second)
}

// BackedUp waits until Stats of all nodes say that every slot has all its
// backups.
func (s *Simulation) BackedUp(backups int) {
	s.T.Helper()
	nodes := OnlyNodes(s.All())
	WaitBackedUp(s.T, min(backups, len(nodes)-1), nodes...)
}

// Apart waits until each side serves all slots by itself.
func (s *Simulation) Apart(sides ...[]*SimNode) {
	s.T.Helper()
	Eventually(s.T, "each side serves", func() bool {
		for _, side := range sides {
			for _, n := range side {
				if n.Stats().Members != len(side) || n.Stats().SlotsActive != n.Stats().SlotsOwned {
					return false
				}
			}
		}
		return true
	})
}

func OnlyNodes(nodes []*SimNode) []*cluster.Node {
	var list []*cluster.Node
	for _, n := range nodes {
		list = append(list, n.Node)
	}
	return list
}

func HostsOf(nodes []*SimNode) (names []string) {
	for _, n := range nodes {
		names = append(names, n.Host.Name())
	}
	return names
}

// BackupsRead waits until the nodes answer reads of all slots that they back up.
func BackupsRead(t testing.TB, nodes ...*cluster.Node) {
	t.Helper()
	Eventually(t, "backups answer reads", func() bool {
		for _, n := range nodes {
			if st := n.Stats(); st.SlotsReadable != st.SlotsBacking {
				return false
			}
		}
		return true
	})
}

// PlainLease returns how long a near copy lasts with that Config.NearTTL, once it is no longer extended.
func PlainLease(nearTTL time.Duration) time.Duration {
	if nearTTL == 0 {
		return NearTTL
	}
	return max(nearTTL, 0)
}
