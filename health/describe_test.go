package health

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
)

func TestFailedLoadsAreNotBlamedOnACrash(t *testing.T) {
	d := newDesk("b", "c")
	r := reading{Stats: ofCache(cacheStats{FailedReads: 20, LoadFailures: 20})}
	d.read(time.Hour, r)

	d.setMembers("c")
	r.event = cluster.Event{Kind: cluster.MemberFailed, Name: "b"}
	if got := d.read(20*time.Second, r).Conditions[0].Title; got != "20 calls failed while loads failed" {
		t.Errorf("of the calls before the crash it says %q", got)
	}
	r = reading{Stats: ofCache(cacheStats{FailedReads: 50, LoadFailures: 20})}
	if got := d.read(15*time.Second, r).Conditions[0].Title; got != "30 calls failed when b failed" {
		t.Errorf("of the calls after the crash it says %q", got)
	}
}

func TestFailedLoadsHideNoCrashInAnotherCache(t *testing.T) {
	r := reading{event: cluster.Event{Kind: cluster.MemberFailed, Name: "b"}}
	r.Caches = map[string]cacheStats{
		"products": {Loads: 1, LoadFailures: 1, FailedReads: 1},
		"sessions": {Writes: 500, FailedWrites: 500},
	}
	if got := newDesk().read(time.Hour, r).Conditions[0].Title; got != "501 calls failed when b failed" {
		t.Errorf("it says %q", got)
	}
}

func TestLaterRestartDoesNotExplainADrop(t *testing.T) {
	for name, c := range map[string]struct {
		paused, restarted bool
		want, wantLater   string
	}{
		"a pause":     {paused: true, want: "b was paused.", wantLater: "b was paused."},
		"a partition": {want: "b ran all the time, and lost contact.", wantLater: "ago."},
		"a crash":     {restarted: true, want: "b was restarted.", wantLater: "ago."},
	} {
		d := newDesk()
		d.read(time.Hour, reading{event: cluster.Event{Kind: cluster.MemberFailed, Name: "b"}})
		d.setMembers("b")
		if c.paused {
			d.others[0].Findings = []finding{{Name: nodePaused, At: time.Hour + time.Second}}
		}
		if c.restarted {
			d.others[0].started = d.now.Add(time.Second)
		}
		if got := fmt.Sprint(d.read(5*time.Second, reading{}).Earlier); !strings.Contains(got, c.want) {
			t.Errorf("after %s it says %s", name, got)
		}

		laterPause := []finding{{Name: nodePaused, At: time.Second}}
		d.others = append(d.others, report{Node: "b", started: d.now.Add(time.Minute), Findings: laterPause})
		got := fmt.Sprint(d.read(2*time.Minute, reading{}).Earlier)
		if !strings.Contains(got, c.wantLater+" "+nodeReturned.rule().next) {
			t.Errorf("after %s and a deploy it says %s", name, got)
		}
	}
}
