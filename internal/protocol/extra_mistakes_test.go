//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForSpareCopies(t *testing.T) {
	found.By(t, "release/last-copy-is-spare", TestWhichCopiesAreExtra)
}
