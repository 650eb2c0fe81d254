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
	if got := d.read(28*time.Second, r).Conditions[0].Title; got != "20 calls failed while loads failed" {
		t.Errorf("of the calls before the crash it says %q", got)
	}
	r = reading{Stats: ofCache(cacheStats{FailedReads: 50, LoadFailures: 20})}
	if got := d.read(3*time.Second, r).Conditions[0].Title; got != "30 calls failed when b failed" {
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
		"a partition": {want: "b ran all the time, and lost contact.", wantLater: "a loss of entries."},
		"a crash":     {restarted: true, want: "b was restarted.", wantLater: "a loss of entries."},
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

func TestFailuresNameOnlyMembersOfTheirMoment(t *testing.T) {
	crash := func(member string, age time.Duration) sighting {
		return sighting{finding: finding{Name: nodeMissing, Subject: member, Members: 3, Detail: "why"}, age: age}
	}
	hang := func(member string, age time.Duration) sighting {
		drop := crash(member, age)
		drop.Cause = wentSilent
		return drop
	}
	silence := func(age time.Duration) sighting {
		return sighting{finding: finding{Name: memberSilent, Subject: "b", Holds: age == 0}, age: age}
	}
	const failedAgo = 20 * time.Second
	for story, c := range map[string]struct {
		seen group
		want string
	}{
		"a crash":                  {group{crash("b", 21*time.Second)}, " when b failed"},
		"an earlier crash":         {group{crash("b", 30*time.Second)}, ""},
		"a later crash":            {group{crash("b", 17*time.Second)}, ""},
		"a hang":                   {group{hang("b", 17*time.Second)}, " when b went silent"},
		"a later hang":             {group{hang("b", 10*time.Second)}, ""},
		"a hang, and then a crash": {group{hang("c", failedAgo), crash("b", 16*time.Second)}, " when c went silent"},
		"a silence":                {group{silence(19 * time.Second)}, " while b did not answer"},
		"an earlier silence":       {group{silence(10 * time.Minute)}, ""},
		"a later silence":          {group{silence(0)}, ""},
	} {
		x := newDesk("c").facts()
		for _, s := range c.seen {
			x.findings[s.Name] = append(x.findings[s.Name], s)
		}
		failures := group{{finding: finding{Count: 1}, age: failedAgo}}
		for condition, title := range map[name]string{callsFail: "1 call failed", deletesUnconfirmed: "1 delete not confirmed"} {
			x.findings[condition] = failures
			if got := x.condition(condition.rule(), failures).Title; got != title+c.want {
				t.Errorf("with %s it says %q, want %q", story, got, title+c.want)
			}
		}
	}
}

func TestConditionSaysWhenItClears(t *testing.T) {
	d := newDesk()
	r := reading{Stats: ofCache(cacheStats{Unconfirmed: 1})}
	d.read(time.Hour, r)
	if v := d.read(20*time.Second, r); !strings.HasSuffix(v.Conditions[0].Evidence, "Unless it recurs, this clears within 1m40s.") {
		t.Errorf("it says %v", v)
	}
	if v := d.read(100*time.Second, r); v.Level != Green || strings.Contains(v.Earlier[0].Evidence, "clears") {
		t.Errorf("at that time it says %v", v)
	}
}

func TestTitleCountsAllFailuresOfAnIncident(t *testing.T) {
	d := newDesk("b")
	d.read(time.Hour, reading{Stats: ofCache(cacheStats{FailedWrites: 9})}) // too few for red
	if got := summary(d.read(2*time.Second, reading{Stats: ofCache(cacheStats{FailedWrites: 15})}).Conditions); got != "red 15 calls failed" {
		t.Errorf("it says %q", got)
	}

	d.others[0].Findings = []finding{{Name: callsFail, Subject: "c", Count: 4, At: time.Hour}, {Name: someCallsFail, Subject: "c", Count: 4, At: time.Hour}}
	for failures := uint64(20); failures <= 50; failures += 10 { // they go on here, and have ended on b
		v := d.read(20*time.Second, reading{Stats: ofCache(cacheStats{FailedWrites: failures})})
		if got := summary(v.Conditions); got != fmt.Sprintf("red %d calls failed", failures+4) {
			t.Errorf("after %d failures here and 4 on b it says %q", failures, got)
		}
	}
}
