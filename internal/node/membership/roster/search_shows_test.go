//go:build long

package roster

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A show is a schedule in which a mistake breaks an invariant of the cluster.
type show struct{ mistake, cluster, schedule, violation string }

// longSchedules have more phases than TestSearch can afford.
var longSchedules = []show{
	{"ignores-third-voter", "three pause", ".pp8 ..p1 .pp4 .p.1 .pp4 xpp7", needlessDrop},
	{"forgets-dropped-voter", "three pause", ".p.10 .pp7 xpp1", needlessDrop},
	{"outvoted-for-ever", "three, split DNS", ".pp32 xpp1", oldValue},
	{"all-wait-for-votes", "four, dialed late", "...p1 ..p.21 s.pp1 p.p.21 px.p12", noAgreement},
	{"delists-only-if-answered", "five, split DNS", ".ppx.3 .ppxp8 .wpxp2 .ppxp9 .pwxp2 .ppxp6 .ppx.2 .ppxp6 .p.x.32", endlessWait},
}

func TestLongSchedules(t *testing.T) {
	for _, s := range longSchedules {
		if wrong := searchNamed(s.cluster).replay(s.schedule); wrong != "" {
			t.Errorf("in %q: %s", s.schedule, wrong)
		}
	}
}

// The last node has no quorum when it finds the port of a dropped voter closed. It serves once gossip has reported that death.
func TestLastNodeOutlivesDroppedVoter(t *testing.T) {
	for cluster, schedule := range map[string]string{
		"two, both leave, by word":      "c.9 k.9 c.9",
		"three, two leave, by word":     "k..1 .kc9",
		"three, one gives up, vanishes": "p..9 qq.1",
	} {
		if wrong := searchNamed(cluster).replay(schedule); wrong != "" {
			t.Errorf("in %q: %s", schedule, wrong)
		}
	}
}

// The node without TCP drops three members in one beat, and has not met the joiner among them. A map orders them, so the
// test repeats the schedule.
func TestUnmetJoinerKeepsItsSeatInAnyOrder(t *testing.T) {
	for range 40 {
		if wrong := searchNamed("three without TCP").replay("...j32 c...32 cll.32"); wrong != "" {
			t.Fatal(wrong)
		}
	}
}

func searchNamed(name string) *bounds {
	all := append(allSearches(), bounds{name: "five, split DNS", founders: 5, backups: 1, lookups: true, splitDNS: true, lengths: []int{1}})
	return &all[slices.IndexFunc(all, func(b bounds) bool { return b.name == name })]
}

// replay returns the invariant that one schedule breaks, or "".
func (b *bounds) replay(schedule string) string {
	w := newWorld(b)
	nodes := b.founders + b.joiners
	for phase := range strings.FieldsSeq(schedule) {
		beats, err := strconv.Atoi(phase[nodes:])
		if err != nil {
			return err.Error()
		}
		w.enter(phase[:nodes])
		for range beats {
			w.step()
		}
		w.checkProgress(beats)
	}
	w.checkRecovery()
	return w.wrong
}
