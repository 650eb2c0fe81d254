//go:build long

package roster

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/timing"
)

// threeMembers begins each of the patientScenarios.
const threeMembers = `
		0    gossip names b active             -> table b
		0    gossip names c active             -> table b c
		0    a turns active                    -> tell state, table a b c, joined b c
		0    a serves                          ->
		2    a hears b c                       ->`

// patientScenarios have the default Patience and one backup. In the scenarios of scenarios_test.go, Patience is off.
var patientScenarios = []struct {
	name   string
	fence  int
	script string
}{
	{name: "a silent member is dropped, and awaited until the patience is over", script: `
		3.25 a hears b                         ->
		3.5  a hears b                         -> remember deletions, table a b, c gone: it does not answer, await c, hold back misses
		16.5 a hears b                         ->
		17   a hears b                         -> allow misses`},
	{name: "a silent member returns within the patience", script: `
		4    a hears b                         -> remember deletions, table a b, c gone: it does not answer, await c, hold back misses
		4    others name c active              ->               # they have not noticed yet
		4    c returns                         -> meet c
		4    c meets known served behind       ->               # its copies may be old
		4    c meets known served resets=1     -> table a b c anew, joined c, allow misses`},
	{name: "gossip does not decide about a member that was heard", script: `
		2    gossip reports c dead             ->
		2    c is silent                       ->
		9    a hears b c                       ->`},
	{name: "gossip decides about a joiner that was never heard", script: `
		2    gossip names d joining            -> table a b c
		9    a hears b c                       ->
		9    gossip reports d dead             ->
		9    d is silent                       -> table a b c`},
	{name: "a node without witnesses drops nobody", script: `
		14   a hears nobody                    ->
		20   a hears b c                       ->`},
	{name: "nobody waits for a member whose process is gone", script: `
		2    c refuses                         -> remember deletions, table a b, c gone: it refuses connections, await c`},
	{name: "a node that was dropped during its pause keeps its entries for the merge", script: `
		11   a stops no.1 seconds=9            ->
		11   b meets known served drops=1      ->
		11   c meets known served drops=1      ->
		11   a caught up no.1                  -> tell state, table a b c anew, spread record`},
	{name: "it also keeps them if a member was killed whose backup is here", script: `
		11   a stops no.1 seconds=9            ->
		11   b meets known served drops=1      ->
		11   c refuses                         -> remember deletions, c gone: it refuses connections, await c, ask b, hold back misses
		11   a caught up no.1                  ->               # b may know that c has handed its entries over
		11   b reports                         -> tell state, table a b anew, spread record, allow misses`},
	{name: "it drops them if the others were killed, and nobody has replaced them", script: `
		11   a stops no.1 seconds=9            ->
		11   b refuses                         -> remember deletions, b gone: it refuses connections, await b, ask c, hold back misses
		11   c refuses                         -> c gone: it refuses connections, await c, look up Join
		11   a caught up no.1                  ->
		11   a finds nobody                    -> tell state, drop all entries, table a anew, spread record, allow misses`},
	{name: "a node that has lost the quorum of its fence gets a table after all have reported", fence: 2, script: `
		9    a hears nobody                    ->
		9    b meets known served drops=1      -> tell state, spread record, ask b c   # its last table is void
		9    c meets known served drops=1      ->
		9    b reports                         ->
		9    c reports                         -> tell state, table a b c anew, meet b c, spread record`},
}

func TestPatientScenarios(t *testing.T) {
	for _, sc := range patientScenarios {
		t.Run(sc.name, func(t *testing.T) {
			self := record("a", Joining)
			self.Raw, self.Fence, self.Backups = "", sc.fence, 1
			s := &script{Roster: New(self, false)}
			s.Members.SetPatience(timing.DefaultPatience)
			s.run(t, threeMembers+sc.script)
		})
	}
}

// hear lets the node run on time since its last beat. Only the named members give signs of life, and answer its pings.
func (s *script) hear(names []string) {
	isHeard := func(id protocol.Member) bool { return slices.Contains(names, string(rune(id))) }
	for at := s.Detector.beatAt + beat; at <= s.now; at += beat {
		for _, name := range names {
			s.Quorum.Pinged(at, member(name), codec.Ping{For: time.Second, Patience: timing.DefaultPatience})
			s.Quorum.Answered(at, member(name), at)
		}
		s.Beat(at, beat, true, isHeard)
	}
}

// report lets a member answer the question of an inquiry. It has lost nobody.
func (s *script) report(name string) {
	s.Pause.Reported(member(name), nil)
	s.Inquiry.Asked(member(name), s.Inquiry.round, true)
}

// waits says in words what a patient node asks for while it waits for members.
func (s *script) waits(e *Effects) (list []string) {
	if len(e.Ask) > 0 {
		asks := "ask"
		for _, id := range slices.Sorted(slices.Values(e.Ask)) {
			asks += " " + string(rune(id))
		}
		list = append(list, asks)
	}
	if e.LookUp {
		list = append(list, "look up Join")
	}
	if e.Awaits && !s.awaits {
		list = append(list, "hold back misses")
	}
	if !e.Awaits && s.awaits {
		list = append(list, "allow misses")
	}
	s.awaits = e.Awaits
	return list
}

// Only active members own slots, so only their zones and their numbers of backups count.
func TestActiveMembersDecideOnZonesAndBackups(t *testing.T) {
	for state, want := range map[State]struct {
		zones   map[string]string
		backups int
	}{
		Joining: {map[string]string{"a": "east"}, 1},
		Active:  {map[string]string{"a": "east", "b": "west"}, 4},
		Leaving: {map[string]string{"a": "east"}, 1},
	} {
		self := recordOf('a', Active)
		self.Zone = "east"
		r := New(self, false)
		b := r.Members.list('b', state, voter)
		b.Zone, b.Backups = "west", 4
		if table := r.newTable(); !maps.Equal(table.Zones, want.zones) || table.Backups != want.backups {
			t.Errorf("while b is %v, the table has the zones %v and %d backups", state, table.Zones, table.Backups)
		}
	}
}
