package sim

import (
	"flag"
	"slices"
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
)

var listsSymptoms = flag.Bool("symptoms", false, "log what users would see of each plan, even if it is excused, to compare two versions")

// symptoms lists what has gone wrong in a run, whether the guarantees allow it or not.
func (w *world) symptoms(t *testing.T) (list []string) {
	isWrong := func(what string) bool {
		return slices.ContainsFunc(w.claims, func(c claim) bool { return c.what == what && c.wrong != "" })
	}
	if isWrong("the cluster heals") || slices.ContainsFunc(w.endings, func(e ending) bool { return e.err != nil }) {
		list = append(list, "stops")
	}
	if isWrong(lost) {
		list = append(list, "loses")
	}
	if isWrong(stale) || isWrong(behind) || len(w.log.Stale(t, harness.Always)) > 0 {
		list = append(list, "stale")
	}
	if w.hadTwoSides {
		list = append(list, "two-sides")
	}
	return list
}

// noteTwoSides notes whether two members serve whose tables have no member in common. The caller holds mu.
func (w *world) noteTwoSides() {
	if w.split == nil || w.hadTwoSides {
		return
	}
	serves := func(p *process) bool {
		return p.state == serving && !p.host.client && !p.frozen && p.parts.Authority.MayAnswer()
	}
	for _, p := range w.processes {
		isOtherSide := func(o *process) bool { return o != p && serves(o) && !sharesMember(p, o) }
		w.hadTwoSides = w.hadTwoSides || serves(p) && slices.ContainsFunc(w.processes, isOtherSide)
	}
}
