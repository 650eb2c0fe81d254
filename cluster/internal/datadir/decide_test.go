package datadir

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

func (n Note) is(p Phase, with ...protocol.Member) Status {
	return Status{ID: protocol.Member(n.Name[0]), Phase: p, With: with, Note: n}
}

func (s Status) late() Status { s.Late = true; return s }

func TestDecide(t *testing.T) {
	needsA, needsB := need("a", 1, Stopped), need("b", 1, Stopped)
	fileA, fileB := note("a", 1, Saved, needsB), note("b", 1, Saved, needsA)
	leftA, leftB, newC := note("a", 1, Left, needsB), note("b", 1, Left, needsA), note("c", 0, Unused)
	for name, x := range map[string]struct {
		all    []Status // the first decides
		silent bool
		want   Step
		with   []protocol.Member
	}{
		"a new node begins":                      {all: []Status{newC.is(Waiting)}, want: Begin},
		"not before all have answered":           {all: []Status{newC.is(Waiting)}, silent: true, want: Wait},
		"nor while others wait":                  {all: []Status{newC.is(Waiting), leftA.is(Starting)}, want: Wait},
		"nor while others stop":                  {all: []Status{newC.is(Waiting).late(), note("a", 1, Left).is(Stopping)}, want: Wait},
		"it joins":                               {all: []Status{newC.is(Waiting), leftA.is(Serving)}, silent: true, want: Join},
		"a node without a file waits":            {all: []Status{leftA.is(Waiting)}, want: Wait},
		"it gives up":                            {all: []Status{leftA.is(Waiting).late()}, want: Begin},
		"not while another loads":                {all: []Status{leftA.is(Waiting).late(), fileB.is(Loaded)}, want: Wait},
		"the lower incarnation begins":           {all: []Status{leftA.is(Waiting), leftB.is(Waiting)}, want: Begin},
		"the higher does not":                    {all: []Status{leftB.is(Waiting), leftA.is(Waiting)}, want: Wait},
		"a node with a file waits":               {all: []Status{fileA.is(Waiting)}, want: Wait},
		"until its wait is over":                 {all: []Status{fileA.is(Waiting).late()}, want: Refuse},
		"or that of another":                     {all: []Status{fileA.is(Waiting), newC.is(Waiting).late()}, want: Refuse},
		"it loads":                               {all: []Status{fileA.is(Waiting).late(), fileB.is(Starting)}, want: Load},
		"not if a cluster serves":                {all: []Status{fileA.is(Waiting), leftB.is(Serving)}, want: Refuse},
		"it waits for the other to load":         {all: []Status{fileA.is(Loaded), fileB.is(Waiting)}, want: Wait},
		"both resume":                            {all: []Status{fileA.is(Loaded), fileB.is(Loaded)}, want: Resume, with: []protocol.Member{'b'}},
		"the other is first":                     {all: []Status{fileA.is(Loaded), fileB.is(Resuming, 'a')}, want: Resume, with: []protocol.Member{'b'}},
		"the other resumes without it":           {all: []Status{fileA.is(Loaded), fileB.is(Resuming)}, want: Refuse},
		"the other has begun during the load":    {all: []Status{fileA.is(Loaded), leftB.is(Going)}, want: Refuse},
		"the other has gone during the load":     {all: []Status{fileA.is(Loaded)}, want: Wait},
		"it resumes alone":                       {all: []Status{fileA.is(Loaded), leftB.is(Waiting)}, want: Resume},
		"it is awaited, and has lost its file":   {all: []Status{leftA.is(Waiting), fileB.is(Resuming, 'a')}, want: Resume, with: []protocol.Member{'b'}},
		"it is awaited, and misses another node": {all: []Status{fileA.is(Loaded), note("c", 0, Saved).is(Resuming, 'a')}, want: Refuse},
	} {
		if d := Decide(&x.all[0], x.all[1:], x.silent); d.Step != x.want || !slices.Equal(d.With, x.with) {
			t.Errorf("%s: %+v, want step %d with %v", name, d, x.want, x.with)
		}
	}
}

func TestStatusEncoding(t *testing.T) {
	s := note("a", 3, Saved, need("b", 1, Died)).overridden().is(Resuming, 'b').late()
	s.Sequence, s.Age, s.File, s.Failure, s.At = 5, time.Second, 7, "full", time.UnixMicro(stop.UnixMicro())
	b := s.Append(nil)
	if got, err := DecodeStatus(s.ID, b); err != nil || !reflect.DeepEqual(got, s) {
		t.Errorf("%+v, %v, want %+v", got, err, s)
	}
	for size := range b {
		if _, err := DecodeStatus(s.ID, b[:size]); err == nil {
			t.Errorf("%d of %d bytes are accepted", size, len(b))
		}
	}
}
