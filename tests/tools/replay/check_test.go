package replay

import (
	"testing"
	"testing/synctest"

	"github.com/peercache/peercache/tests/tools/slow"
)

func TestCheckAcceptsAnUnchangedRuntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := checkRuntime(); err != nil {
			t.Error(err)
		}
	})
}

// Otherwise make sim goes on without the overlay, and CI would replay nothing.
func TestOverlayFitsThisGo(t *testing.T) {
	slow.Test(t)
	if _, err := Overlay(t.TempDir()); err != nil {
		t.Error(err)
	}
}
