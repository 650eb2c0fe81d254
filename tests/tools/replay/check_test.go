//go:build long

package replay

import (
	"testing"
	"testing/synctest"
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
	if _, err := Overlay(t.TempDir()); err != nil {
		t.Error(err)
	}
}
