//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfExtraBackups(t *testing.T) {
	found.By(t, "release/no-extra-backups", TestSimBrokenReleaseLosesNothing, "entries are lost")
	found.By(t, "release/reports-a-loss", TestSimBrokenReleaseLosesNothing, "the log reports a loss")
	found.By(t, "release/stays-new", TestSimFirstMinuteEndsUnnoticed, "are held after the minute")
	found.By(t, "release/no-limit", TestSimQuickDeploySparesTheLastOldReplica, "an old replica held .* and now holds")
	found.By(t, "release/forgets-earlier-size", TestSimQuickDeploySparesTheLastOldReplica, "an old replica held .* and now holds")
	found.By(t, "release/forgets-founders", TestSimDeployAfterAStaggeredStartSparesTheFirst, "the first replica holds")
	found.By(t, "release/emptied-extra-counts", TestSimEmptiedExtraBackupIsNoCopy, "a claim while the holders are silent: <nil>")
	found.By(t, "release/evicts-for-extras", TestSimNothingIsEvictedForExtraBackups, "the old replica has evicted")
}

func TestSimNeedsRulesOfFullNodes(t *testing.T) {
	found.By(t, "full/ended-extras-count", TestSimEndOfExtraBackupsEvictsNoSession, `[1-9]\d* sessions were evicted`)
}

func TestSimNeedsTimeForWrites(t *testing.T) {
	found.By(t, "node/short-write-timeout", TestSimDefaultTimeOfWrites, "a delete in scs has returned .* want success false after 8s")
}
