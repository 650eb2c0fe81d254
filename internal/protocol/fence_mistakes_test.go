//go:build mistakes

package protocol

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestRulesNeededForTheFence(t *testing.T) {
	found.By(t, "members/bypass-without-quorum", TestQuorumHearsOfALostBackup, "fenced true: C is asked: false")
}
