package timing

import (
	"testing"
	"time"
)

// The reasons in the package's comment hold for every node's setting, beside every larger one.
func TestTimesFitTogether(t *testing.T) {
	const step = 250 * time.Millisecond
	for setting := Min; setting <= Max; setting += step {
		own := OwnOf(setting)
		if own.Awake >= GossipSilence || own.Dropped > GossipSilence {
			t.Errorf("%v: an older member may drop a node that does not expect it: %+v", setting, own)
		}
		for largest := setting; largest <= Max; largest += step {
			c := Of(largest)
			earliestDrop := c.Silence - c.Renew
			latestDrop := c.Silence + own.Beat
			for reason, holds := range map[string]bool{
				"a paused node stops serving before it is dropped":  own.Awake < earliestDrop,
				"a node that may have been dropped knows that":      own.Dropped <= earliestDrop,
				"a silent member is tried before it is dropped":     c.Overdue+c.Dial < c.Silence,
				"backups answer until the hanging owner is dropped": latestDrop+c.Renew < Held(c.Lease),
				"a write has a tenth of the time for itself":        max(latestDrop, c.Lease, Outwaited(c.Quorum)) <= largest*9/10,
				"a node that starts outwaits what it has granted":   c.Quorum <= FenceFor,
				"the stores outlast the failover":                   c.WriteTimeout() > largest,
				"other members accept the lease":                    c.Lease <= MaxLease,
			} {
				if !holds {
					t.Errorf("%v beside %v: it is not true that %s", setting, largest, reason)
				}
			}
		}
	}
}
