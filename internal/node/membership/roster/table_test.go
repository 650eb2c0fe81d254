//go:build long

package roster

import (
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// tableOf returns the table of a joining node that has heard of some members.
func tableOf(members ...Record) *Table {
	r := New(record("z", Joining), false)
	r.Heard(0, FromGossip, members...)
	r.Effects(false)
	return r.Table()
}

// Nodes that know the same members have the same table, whatever they heard first.
func TestTableDependsOnMembersAlone(t *testing.T) {
	a, b, c := record("a", Active), record("b", Leaving), record("c", Joining)
	twin := record("a", Active)
	twin.ID += 1000
	one, other := tableOf(a, b, c, twin), tableOf(twin, c, b, a)
	if one.Digest != other.Digest || one.Names["a"] != other.Names["a"] {
		t.Errorf("digests %x and %x, names %v and %v", one.Digest, other.Digest, one.Names, other.Names)
	}
	if len(one.Names) != 1 || one.Names["a"] != twin.ID {
		t.Errorf("the slots go to %v", one.Names)
	}
	if len(one.Members) != 3 || len(one.Active) != 2 || len(one.Reach) != 4 {
		t.Errorf("%d members, %d are active, %d are reached", len(one.Members), len(one.Active), len(one.Reach))
	}
	for name, change := range map[string]func(*Record){
		"name": func(r *Record) { r.Name = "x" }, "incarnation": func(r *Record) { r.ID = 7 }, "state": func(r *Record) { r.State = Leaving },
	} {
		changed := a
		change(&changed)
		if tableOf(changed, b, c, twin).Digest == one.Digest {
			t.Errorf("a member has another %s, and the table has the same digest", name)
		}
	}
}

// The settings of a table are those that suit all members.
func TestTableSettings(t *testing.T) {
	a, b, c := record("a", Active), record("b", Active), record("c", Joining)
	a.Settings, b.Settings, c.Settings = Settings{Backups: 1, MaxValue: 30}, Settings{Backups: 2, MaxValue: 20}, Settings{Backups: 9, MaxValue: 10}
	a.Near = time.Minute
	r := New(record("z", Joining), false)
	r.Heard(0, FromGossip, a, b, c)
	r.Effects(false)
	if got := r.Table(); got.Backups != 2 || got.MaxValue != 10 || got.MaxNear != time.Minute {
		t.Errorf("%d backups, values of %d bytes, near copies for %v", got.Backups, got.MaxValue, got.MaxNear)
	}
	r.Ended(0, a.ID, "goodbye")
	for _, want := range []time.Duration{time.Minute, 0} { // leases of the last table still run
		r.Effects(false)
		if got := r.Table().MaxNear; got != want {
			t.Errorf("near copies for %v, want %v", got, want)
		}
		r.Heard(0, FromGossip, record("d", Joining))
	}
}

// The leases of a killed process end with the next table. With a fence they run out.
func TestLeasesEndWithAKilledProcess(t *testing.T) {
	for _, fence := range []int{0, 2} {
		self := record("z", Active)
		self.Fence = fence
		r := New(self, false)
		a := record("a", Active)
		a.Fence = fence
		r.Met(0, a, Terms{}, false, false)
		r.Effects(false)
		r.Refused(0, a.ID)
		want := []protocol.Member{a.ID}
		if fence > 0 { // it may be alive, so its leases have to run out
			want = nil
		}
		if got := r.Effects(false).Table.Ended; !slices.Equal(got, want) {
			t.Errorf("fence %d: the leases of %d end, want %d", fence, got, want)
		}
	}
}
