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
