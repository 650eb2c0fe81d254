//go:build long

package members

import (
	"testing"

	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// BenchmarkYieldOfTheHeartbeat shows how well that yield tells a busy application from an idle one.
func BenchmarkYieldOfTheHeartbeat(b *testing.B) {
	dt := detector{m: &Members{cfg: Config{Clock: hlc.New(hlc.Host{}, 1)}}}
	testutil.IdleAndBusy(b, func(b *testing.B, goroutines int) {
		testutil.MeasureBusy(b, goroutines, func() error {
			dt.timeInRunQueue()
			return nil
		})
	})
}
