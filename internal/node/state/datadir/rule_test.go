//go:build long

package datadir

import (
	"slices"
	"strings"
	"testing"
	"time"
)

var stop = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// need and note describe the node whose name is a letter. That letter is also the number of its folder.
func need(name string, run uint64, fate Fate) Need {
	return Need{Name: name, DirID: uint64(name[0]), Run: run, Fate: fate, For: NeededFor}
}

func manifest(name string, run uint64, stage Stage, needs ...Need) Manifest {
	n := Manifest{Name: name, DirID: uint64(name[0]), Run: run, Stage: stage, At: stop, Needs: needs}
	n.guessHistory()
	return n
}

// keeps gives a note's memory all runs from that one on, and lets it expect the files of some runs.
func (n Manifest) keeps(from uint64, why Absence, snapshots ...Need) Manifest {
	n.History = History{From: from}
	for _, x := range snapshots {
		n.Expected = append(n.Expected, Absentee{Name: x.Name, DirID: x.DirID, Run: x.Run, absence: why, For: LostFor})
	}
	return n
}

func (n Manifest) named(name string) Manifest { n.Name = name; return n }

func (n Manifest) later(d time.Duration) Manifest {
	n.At = n.At.Add(d)
	n.guessHistory()
	return n
}

func (n Manifest) overridden() Manifest     { n.Overridden = true; return n }
func (n Manifest) in(dirID uint64) Manifest { n.DirID = dirID; return n }
func (x Need) ago(d time.Duration) Need     { x.For -= d; return x }

func TestJudge(t *testing.T) {
	a, b, c := need("a", 1, Stopped), need("b", 1, Stopped), need("c", 1, Stopped)
	lostB := need("b", 1, MayServe)
	snapshot := func(needs ...Need) Manifest { return manifest("a", 1, Saved, needs...) }
	for name, x := range map[string]struct {
		snapshot Manifest
		others   []Manifest
		want     string // the cause, or the missing nodes and the keepers; empty: it is used
	}{
		"the only node":                              {snapshot(), nil, ""},
		"all are there":                              {snapshot(b, c), []Manifest{manifest("b", 1, Saved, a, c), manifest("c", 1, Left, a, b)}, ""},
		"two are missing":                            {snapshot(b, c), nil, "b c"},
		"one has served since, and crashed":          {snapshot(b), []Manifest{manifest("b", 2, InUse)}, "outdated"},
		"one has served since, and left":             {snapshot(b), []Manifest{manifest("b", 2, Saved, a)}, "outdated"},
		"that is known before all have come":         {snapshot(b, c), []Manifest{manifest("c", 2, InUse)}, "outdated"},
		"one has an older copy of its folder":        {snapshot(need("b", 2, Stopped)), []Manifest{manifest("b", 1, Saved)}, "outdated"},
		"a machine is made from an older image":      {snapshot(need("b", 2, Stopped)), []Manifest{manifest("b", 1, Saved).named("x")}, "b"},
		"one has lost its folder":                    {snapshot(b), []Manifest{manifest("b", 0, Unused).in(7)}, "b is empty"},
		"one has another name now":                   {snapshot(b), []Manifest{manifest("x", 1, Left).in('b')}, ""},
		"one was killed after its goodbye":           {snapshot(b), []Manifest{manifest("b", 1, InUse)}, ""},
		"one was killed before the stop":             {snapshot(need("b", 1, Died)), []Manifest{manifest("b", 1, InUse)}, ""},
		"one seemed dead, and has left later":        {snapshot(need("b", 1, Died)), []Manifest{manifest("b", 1, Left)}, "outdated"},
		"one was lost":                               {snapshot(need("b", 1, MayServe)), []Manifest{manifest("b", 1, InUse)}, "outdated"},
		"one was joining, and has not served":        {snapshot(need("b", 0, Stopped)), []Manifest{manifest("b", 0, Unused)}, ""},
		"one was joining, and has served":            {snapshot(need("b", 0, Stopped)), []Manifest{manifest("b", 1, InUse)}, "outdated"},
		"one has seen a run that is unknown":         {snapshot(b), []Manifest{manifest("b", 1, Left, a, need("c", 1, MayServe))}, "c"},
		"that run has crashed":                       {snapshot(b), []Manifest{manifest("b", 1, Left, a, c), manifest("c", 1, InUse)}, "outdated"},
		"one was lost, and has saved":                {snapshot(lostB), []Manifest{manifest("b", 1, Saved).keeps(1, CutOff, a)}, "with b"},
		"it has served on as if this one had left":   {snapshot(lostB), []Manifest{manifest("b", 1, Saved).keeps(1, CutOff)}, "outdated"},
		"one seemed dead, and has saved":             {snapshot(need("b", 1, Died)), []Manifest{manifest("b", 1, Saved).keeps(1, CutOff, a)}, "with b"},
		"one was lost, and has handed over":          {snapshot(lostB), []Manifest{manifest("b", 1, Left).keeps(1, CutOff, a, c)}, "c"},
		"the one that has taken over is there":       {snapshot(lostB), []Manifest{manifest("b", 1, Left).keeps(1, CutOff, a, c), manifest("c", 1, Saved).keeps(1, CutOff, a)}, "with c"},
		"one has served since, and expects the file": {snapshot(b), []Manifest{manifest("b", 3, Saved).keeps(2, Late, a)}, "with b"},
		"it has lost a run in between":               {snapshot(b), []Manifest{manifest("b", 3, Saved).keeps(3, Late, a)}, "outdated"},
		"it has stopped beside another":              {snapshot(b, c), []Manifest{manifest("b", 2, Saved).keeps(2, Late, a, need("c", 2, Stopped))}, "c c with b"},
		"that run ended too long before":             {snapshot(b.ago(8 * time.Minute)), []Manifest{manifest("b", 1, Left, a, c.ago(3*time.Minute))}, ""},
		"a new node is there":                        {snapshot(), []Manifest{manifest("b", 0, Unused).later(time.Hour)}, ""},
		"one is there that left long before":         {snapshot(), []Manifest{manifest("b", 1, Left, a).later(-time.Hour)}, ""},
		"a stranger has served since":                {snapshot(), []Manifest{manifest("b", 1, InUse).later(time.Hour)}, "outdated"},
		"an override":                                {snapshot(b, c).overridden(), nil, ""},
		"an override for a lost one":                 {snapshot(need("b", 1, MayServe)).overridden(), []Manifest{manifest("b", 1, InUse)}, ""},
		"an override against proof":                  {snapshot(b).overridden(), []Manifest{manifest("b", 2, InUse)}, "outdated"},
		"an override of a file of this stop":         {snapshot(b, c), []Manifest{manifest("b", 1, Saved, a, c).overridden()}, ""},
		"an override of a file of another one":       {snapshot(c), []Manifest{manifest("b", 1, Saved).later(-time.Hour).overridden()}, "c"},
	} {
		v := judgeSnapshot(&x.snapshot, x.others)
		var words []string
		for _, x := range v.Missing {
			words = append(words, x.Name)
		}
		for _, x := range v.Emptied {
			words = append(words, x.Name, "is empty")
		}
		for _, dirID := range v.Keepers {
			words = append(words, "with", string(rune(dirID)))
		}
		got, f := strings.Join(words, " "), v.Fault
		if f != nil {
			got = string(f.Cause)
		}
		if got != x.want {
			t.Errorf("%s: %q (%v), want %q", name, got, f, x.want)
		}
	}
}

func TestNeeds(t *testing.T) {
	const now = time.Hour
	active, left, lost := need("b", 2, MayServe), need("b", 2, Stopped), need("b", 2, MayServe)
	lost.For = LostFor
	for name, x := range map[string]struct {
		events func(Needs)
		want   []Need
	}{
		"a member":          {func(l Needs) { l.Member(active, now) }, []Need{active}},
		"this node":         {func(l Needs) { l.Member(need("a", 1, MayServe), now) }, nil},
		"without a folder":  {func(l Needs) { l.Member(Need{Name: "b"}, now) }, nil},
		"left a minute ago": {func(l Needs) { l.Member(active, 0); l.Gone(left, now-time.Minute) }, []Need{left.ago(time.Minute)}},
		"left long ago":     {func(l Needs) { l.Gone(left, now-NeededFor) }, nil},
		"lost long ago":     {func(l Needs) { l.Gone(lost, 0) }, []Need{lost.ago(now)}},
		"lost, and back":    {func(l Needs) { l.Gone(lost, 0); l.Member(active, now) }, []Need{active}},
		"an earlier run":    {func(l Needs) { l.Member(active, now); l.Gone(need("b", 1, Died), now) }, []Need{active}},
		"an end is known":   {func(l Needs) { l.Inherit([]Need{active, left, active}, now) }, []Need{left}},
		"its name is taken": {func(l Needs) { l.Gone(lost, 0); l.Member(Need{Name: "b"}, now); l.Gone(lost, 0) }, nil},
	} {
		l := make(Needs)
		x.events(l)
		if l.Prune(now); !slices.Equal(l.List('a', now), x.want) {
			t.Errorf("%s: %v, want %v", name, l.List('a', now), x.want)
		}
	}
}
