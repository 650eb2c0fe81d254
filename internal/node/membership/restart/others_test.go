//go:build long

package restart

import (
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/membership/roster"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// These tests have rules that depend on time, or on statuses that overtake each other. The search has neither.

// timedRoster is the roster of the search with a time at which members went. It knows only the names of its members.
type timedRoster struct {
	members
	goneAt time.Duration
}

func (r *timedRoster) Formers() []roster.Former {
	list := r.members.Formers()
	for i := range list {
		list[i].At = r.goneAt
	}
	return list
}

func (r *timedRoster) Name(id protocol.Member) string {
	if r.others[placeOf(id)].id != id {
		return ""
	}
	return nameOf(id)
}

// partner is the other member of servingPair.
var partner = member{id: maxNodes + 1, state: roster.Active, dirID: 20, run: 1}

// servingPair returns the machine of a node that has served beside partner for an hour.
func servingPair(fence int) (*Machine, *timedRoster) {
	r := new(timedRoster)
	r.fence = fence
	r.self = member{id: maxNodes, state: roster.Active, dirID: 10, run: 1}
	r.others[placeOf(partner.id)] = partner
	r.switchTable()
	m := New(Config{Found: newManifest(r.self.dirID)}, r)
	m.Now.Uptime = time.Hour
	m.Changed(&roster.Effects{Table: r.Table()})
	return m, r
}

// losePartner takes partner out without a goodbye, and returns the roster's effects.
func (r *timedRoster) losePartner(now time.Duration) *roster.Effects {
	r.others[placeOf(partner.id)] = member{}
	r.gone = append(r.gone, former{member: partner})
	r.goneAt = now
	r.switchTable()
	departure := roster.Departure{Name: nameOf(partner.id), DirID: partner.dirID, Run: partner.run}
	return &roster.Effects{Table: r.Table(), Departed: []roster.Departure{departure}}
}

// A file that comes late would bring back every value whose deletion the node has forgotten.
func TestDeletionsAreKeptWhileAFileMayCome(t *testing.T) {
	m, r := servingPair(0)
	expect := func(when string, e *roster.Effects, want time.Duration) {
		t.Helper()
		if got, _ := m.Changed(e); got != want {
			t.Errorf("%s, deletions are kept until %v, want %v", when, got, want)
		}
	}
	expect("while no member is missing", new(roster.Effects), 0)
	expect("when a member is lost", r.losePartner(m.Now.Uptime), m.Now.Uptime+roster.RememberAfter)

	m.Now.Uptime += time.Hour
	m.Track()
	last := m.Now.Uptime + roster.RememberAfter
	expect("at a tick an hour later", new(roster.Effects), last)

	m.Now.Uptime += datadir.LostFor
	m.Track()
	expect("when its file is no longer expected", new(roster.Effects), last)
}

// A file may be used without a member that has stopped. A lost one has stopped for certain only if its quorum lease
// has ended, and this node has the quorum.
func TestLostMemberCountsAsStoppedAfterItsQuorumLease(t *testing.T) {
	lease := timing.Outwaited(timing.FenceFor)
	for _, c := range []struct {
		name      string
		fence     int
		mayAnswer bool
		after     time.Duration
		want      datadir.Fate
	}{
		{"at once", 2, true, 0, datadir.MayServe},
		{"at the end of the lease", 2, true, lease, datadir.MayServe},
		{"after the lease", 2, true, lease + 1, datadir.Stopped},
		{"without the quorum", 2, false, lease + 1, datadir.MayServe},
		{"without a fence", 0, true, lease + 1, datadir.MayServe},
	} {
		t.Run(c.name, func(t *testing.T) {
			m, r := servingPair(c.fence)
			m.Now.MayAnswer = c.mayAnswer
			m.Changed(r.losePartner(m.Now.Uptime))
			m.Now.Uptime += c.after
			m.Track()
			needs := m.Status().Needs
			if len(needs) != 1 || needs[0].DirID != partner.dirID || needs[0].Fate != c.want {
				t.Errorf("the node needs %+v, want folder %d with the fate %v", needs, partner.dirID, c.want)
			}
		})
	}
}

// A node's question and its answer to another question can arrive in either order.
func TestOlderStatusIsIgnored(t *testing.T) {
	m, _ := servingPair(0)
	for _, c := range []struct {
		sequence    uint64
		phase, want datadir.Phase
	}{
		{2, datadir.Serving, datadir.Serving},
		{1, datadir.Going, datadir.Serving},
		{3, datadir.Stopping, datadir.Stopping},
	} {
		m.Heard(datadir.Status{ID: partner.id, Sequence: c.sequence, Phase: c.phase})
		if got := m.heard[partner.id].Phase; got != c.want {
			t.Errorf("after status %d the phase is %v, want %v", c.sequence, got, c.want)
		}
	}
}

// A node may ask and then end before the roster hears of it. If its status stayed, it would count as silent for ever.
func TestNodeOutsideTheRosterIsForgotten(t *testing.T) {
	stranger := partner.id + 1
	m, _ := servingPair(0)
	m.Asked(datadir.Status{ID: partner.id, Sequence: 1})
	m.Asked(datadir.Status{ID: stranger, Sequence: 1})

	m.Now.Uptime += heardFor - 1
	m.Track()
	if _, known := m.heard[stranger]; !known {
		t.Error("the node is forgotten before heardFor has passed")
	}

	m.Now.Uptime++
	m.Track()
	if _, known := m.heard[stranger]; known {
		t.Error("the node is still known after heardFor")
	}
	if _, known := m.heard[partner.id]; !known {
		t.Error("a member is forgotten after heardFor")
	}
}
