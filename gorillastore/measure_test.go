//go:build long

package gorillastore

import (
	"encoding/gob"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

type fork struct {
	Left, Right *fork
	parent      *fork
}

func TestSaveRefusesWhatGobCannotSurvive(t *testing.T) {
	gob.Register(new(fork))
	var list, tree *fork
	for range 100_000 {
		list = &fork{Left: list}
	}
	for range 23 {
		tree = &fork{Left: tree, Right: tree}
	}
	ring, child := new(fork), new(fork)
	ring.Left, child.parent = ring, child
	harness.InBubble(t, func(t *testing.T) {
		s, r := open(t, clustertest.Start(t, 1)[0]), httptest.NewRequest("GET", "/", nil)
		for v, want := range map[*fork]string{list: "30000 levels", ring: "30000 levels", tree: "far over the limit of 1048576", child: ""} {
			session, err := s.New(r, "name")
			if err != nil {
				t.Fatal(err)
			}
			session.Values["v"] = v
			err = s.Save(r, httptest.NewRecorder(), session)
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("the error is %v, want %q", err, want)
			}
		}
	})
}
