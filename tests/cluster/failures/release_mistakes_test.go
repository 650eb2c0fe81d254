//go:build mistakes

package failures

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/mistakes/found"
)

func TestSimNeedsRulesOfExtraBackups(t *testing.T) {
	found.By(t, "release/no-extra-backups", TestSimBrokenReleaseLosesNothing)
	found.By(t, "release/reports-a-loss", TestSimBrokenReleaseLosesNothing)
	found.By(t, "release/ignores-loss-reports", TestSimReleaseCrashesEarlyInAPause)
	found.By(t, "release/tells-no-last-heard", TestSimReleaseVanishesEarlyInAPause)
	found.By(t, "roster/late-failure-is-early", TestSimReleaseCrashesLateInAPause)
	found.By(t, "release/stays-new", TestSimFirstMinuteEndsUnnoticed)
	found.By(t, "release/no-limit", TestSimQuickDeploySparesTheLastOldReplica)
	found.By(t, "release/forgets-earlier-size", TestSimQuickDeploySparesTheLastOldReplica)
	found.By(t, "release/forgets-founders", TestSimDeployAfterAStaggeredStartSparesTheFirst)
	found.By(t, "release/emptied-extra-counts", TestSimEmptiedExtraBackupIsNoCopy)
	found.By(t, "release/one-digest", TestSimClientsSeeExtraBackups)
	found.By(t, "release/evicts-for-extras", TestSimNothingIsEvictedForExtraBackups)
}

func TestSimNeedsRulesOfFullNodes(t *testing.T) {
	found.By(t, "protocol/one-floor-for-all", TestSimFullNodesPause)
	found.By(t, "full/extras-go-before-pages", TestSimNewReplicasOfFullNodesCrash)
}
