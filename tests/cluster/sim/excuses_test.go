//go:build long

package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func seconds(from, to time.Duration) harness.Span {
	return harness.Span{From: from * time.Second, To: to * time.Second}
}

// splitOf returns a split in which both sides have served at these seconds.
func splitOf(members int, in harness.Span, bothServed ...time.Duration) *incident {
	i := &incident{kind: split, Span: in, members: members, sides: sides{fewest: members}}
	for _, at := range bothServed {
		i.bothServed = append(i.bothServed, at*time.Second)
	}
	return i
}

func cutOff(k kind, members int, in harness.Span, hosts ...string) *incident {
	return &incident{kind: k, Span: in, hosts: hosts, members: members, cutOff: len(hosts)}
}

// Each case has the incidents of a run, and a wrong result.
func TestExcusesEndWhereTheGuaranteesDo(t *testing.T) {
	network, on := simnet.New(simnet.Config{}), make(map[string]*process)
	for i, name := range []string{"a", "b", "c", "d"} {
		on[name] = &process{host: &host{Host: network.Host(name, fmt.Sprint("127.1.0.", i+1))}}
	}
	at := func(host string, k kind, in harness.Span) *incident {
		return &incident{kind: k, Span: in, of: on[host], hosts: []string{host}}
	}
	type run = []*incident
	loss, staleRead := claim{Span: seconds(0, 60), needs: kept}, claim{Span: seconds(0, 60), needs: current}
	localRead := func(at time.Duration) claim {
		return claim{Span: seconds(30, at), needs: announced, readAt: at * time.Second, readNeeds: notified}
	}
	leaveDuringPartition := func(ends time.Duration) run {
		return run{cutOff(partition, 3, seconds(10, ends), "c"), splitOf(3, seconds(12, ends)), at("a", departure, seconds(13, ends))}
	}
	firewallUntil40 := run{cutOff(firewall, 3, seconds(10, 40), "c"), splitOf(3, seconds(12, 40), 13)}
	longPause, drop := at("c", pause, seconds(10, 40)), at("c", droppedInDoubt, seconds(40, 41))
	const day = 24 * 60 * 60
	dropAfter := func(ends time.Duration, hosts ...string) run {
		return run{cutOff(partition, 5, seconds(10, ends), hosts...), at("c", droppedInDoubt, seconds(ends, ends+1))}
	}
	lossAfterADay := claim{Span: seconds(0, 2*day), needs: kept}
	crashLeaving := func(members int) *incident {
		return &incident{kind: crash, Span: seconds(11, 14), of: on["a"], members: members}
	}
	powerLossOfA := at("a", powerLoss, seconds(25, 41))

	for name, test := range map[string]struct {
		fence     int
		incidents run
		claim     claim
		excused   bool
	}{
		"a loss within Patience":               {0, leaveDuringPartition(24), loss, false},
		"a loss beyond Patience":               {0, leaveDuringPartition(25), loss, true},
		"a stale read beside a leave":          {0, leaveDuringPartition(40), staleRead, false},
		"a stale local value before the merge": {0, firewallUntil40, localRead(35), true},
		"a stale local value after the merge":  {0, firewallUntil40, localRead(42), false},

		"a crash during the node's own pause": {0, run{at("a", pause, seconds(10, 13)), splitOf(3, seconds(12, 13)), at("a", crash, seconds(13, 14))}, loss, false},
		"a crash during the other's pause":    {0, run{at("b", pause, seconds(10, 13)), crashLeaving(1)}, loss, true},
		"a crash beside a third voter":        {0, run{at("b", pause, seconds(10, 13)), crashLeaving(2)}, loss, false},

		"a minority serves within Patience":   {0, run{cutOff(partition, 3, seconds(10, 40), "c"), splitOf(3, seconds(12, 40), 13)}, staleRead, false},
		"a minority serves after Patience":    {0, run{cutOff(partition, 3, seconds(10, 40), "c"), splitOf(3, seconds(12, 40), 25)}, staleRead, false},
		"a minority serves behind a firewall": {0, run{cutOff(firewall, 3, seconds(10, 40), "c"), splitOf(3, seconds(12, 40), 13)}, staleRead, true},
		"a minority may serve, and does not":  {0, run{cutOff(firewall, 3, seconds(10, 40), "c"), splitOf(3, seconds(12, 40))}, staleRead, false},
		"two halves serve":                    {0, run{cutOff(partition, 4, seconds(10, 14), "c", "d"), splitOf(4, seconds(12, 14), 12)}, staleRead, false},
		"two halves serve despite a quorum":   {3, run{cutOff(partition, 4, seconds(10, 14), "c", "d"), splitOf(4, seconds(12, 14), 12)}, staleRead, false},
		"a dropped node serves with a resumed one": {
			0, run{at("d", pause, seconds(10, 19)), splitOf(4, seconds(12, 20), 19), cutOff(partition, 4, seconds(15, 18), "a")}, staleRead, false,
		},

		"a drop after a day":                           {3, dropAfter(day+10, "c", "d"), lossAfterADay, true},
		"a drop after nearly a day":                    {3, dropAfter(day+9, "c", "d"), lossAfterADay, false},
		"a drop after a day, of entries with a backup": {3, dropAfter(day+10, "c"), lossAfterADay, false},
		"a drop after a day without any quorum":        {4, dropAfter(day+10, "c", "d"), lossAfterADay, false},
		"a drop after a long pause":                    {2, run{longPause, drop}, loss, false},
		"a drop after a power loss":                    {2, run{powerLossOfA, drop}, loss, false},
		"a drop after a power loss ends the quorum":    {3, run{powerLossOfA, {kind: noQuorum, Span: powerLossOfA.Span}, drop}, loss, true},
		"a drop after a crash during a partition":      {2, run{cutOff(partition, 3, longPause.Span, "c"), at("a", crash, seconds(25, 41)), drop}, loss, true},
	} {
		w := &world{settings: read(t, fmt.Sprint("start a; fence ", test.fence)).settings(), incidents: test.incidents}
		if why := excuse(w.exceptions(), &test.claim); (why != "") != test.excused {
			t.Errorf("%s has the excuse %q", name, why)
		}
	}
}

// Only a check on a process that is killed meanwhile has an excuse in these plans.
func TestSimChecksAreBinding(t *testing.T) {
	for text, what := range map[string]string{
		"run ledger; start a b c; pause a; 1s; kill a":                               lost,
		"run ledger; start a b c; pause a; 3s; kill a":                               lost,
		"run ledger; start a b c; pause a; 3s; resume a; 1s; partition a; 3s; heal":  stale,
		"run ledger; start a b c; pause a; 3s; resume a; 1s; partition b; 3s; heal":  stale,
		"run ledger; start a b c; pause a; 2s; resume a; 1s; pause a; 11s; resume a": lost,
		"run ledger; start a b c; pause a; 2s; resume a; 1s; pause b; 11s; resume b": lost,
		"run ledger; start a b c; client x; pause a x; 11s; resume a x":              lost,
		"run ledger; start a b c; slow b 2ms; pause a; 11s; resume a":                lost,
		"run ledger; start a b c; pause a; 1400ms; resume a; partition a; 3s; heal":  stale,
		"run sessions; start a b c; pause a; 3s; resume a":                           saveStays,
		"run sessions; start a b; 3s":                                                extended,
	} {
		p := read(t, text)
		got := expectPromises(t, p)[subject{p.settings().workloads[0], what}].all
		if got.of == 0 || got.binding < got.of*99/100 {
			t.Errorf("in %q, only %v checks are binding that %s", text, got, what)
		}
	}
}

// hasOverlap reports whether a second fault begins while a member is paused or cut off.
func hasOverlap(p plan) bool {
	away := 0
	for _, s := range p {
		switch s.verb {
		case "pause", "partition", "block", "mtu", "kill", "poweroff", "remove":
			if away > 0 {
				return true
			}
			if slices.Contains([]string{"pause", "partition", "block", "mtu"}, s.verb) {
				away++
			}
		case "resume", "heal":
			away--
		}
	}
	return false
}

func TestSeedsDrawOverlapsAndJointLeaves(t *testing.T) {
	const first, seeds = 1000, 200
	overlaps, jointLeaves := 0, 0
	for seed := uint64(first); seed < first+seeds; seed++ {
		p := draw(seed)
		size := len(p.withoutSettings()[0].hosts)
		if p.settings().fence == 0 && (size == 4 || size == 5) && hasOverlap(p) {
			overlaps++
		}
		if slices.ContainsFunc(p, func(s step) bool { return strings.HasSuffix(s.text, "at-once") && len(s.hosts) == 4 }) {
			jointLeaves++
		}
	}
	if overlaps < seeds/5 {
		t.Errorf("only %d of %d plans have four or five nodes, no quorum, and faults that overlap", overlaps, seeds)
	}
	if jointLeaves < seeds/20 {
		t.Errorf("only %d of %d plans replace two members at once", jointLeaves, seeds)
	}
}

func TestSimOverlapsAreBinding(t *testing.T) {
	for seed := uint64(overlapsEvery); seed <= 2*overlapsEvery; seed += overlapsEvery {
		w := play(t, read(t, "run shared;"+draw(seed).withoutSettings().String()))
		faults := w.around(&incident{Span: harness.Always[0]}, outage|pause)
		overlap := harness.Span{From: faults[1].From, To: min(faults[0].To, faults[1].To)}
		exceptions, binding := w.exceptions(), 0
		for _, c := range w.claims {
			if c.what == stale && overlap.From <= c.To && c.To <= overlap.To+time.Second && excuse(exceptions, &c) == "" {
				binding++
			}
		}
		if binding == 0 {
			t.Errorf("seed %d has no binding check for stale reads while its first two faults overlap", seed)
		}
	}
}
