package main

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/fleet"
)

// The third replica is in another cluster, so it hears of no change.
func TestStoryFindsAnOldPrice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := append(clustertest.Start(t, 2), clustertest.Start(t, 1)...)
		st := &story{s: newScreen(io.Discard, false)}
		err := fleet.Run(func() { st.changePrices(t.Context(), nodes) })
		const want = "has read the price 4, and the database has 5"
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	})
}
