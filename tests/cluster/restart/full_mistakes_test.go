//go:build mistakes

package restart

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsTheSavedReserves(t *testing.T) {
	found.By(t, "full/file-without-reserves", TestSimFileCarriesTheReserves, "entries are lost")
}
