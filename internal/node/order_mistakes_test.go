//go:build mistakes

package node_test

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfOrder(t *testing.T) {
	found.By(t, "overload/goodbye-before-grants", TestSimGoodbyeFollowsTheLastGrants, "tags before the grant have arrived")
	found.By(t, "overload/repeats-late-tags", TestSimLateTagsWaitForAReceipt, "the tag was sent .* times")
}
