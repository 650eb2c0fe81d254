//go:build !race

package socket

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestCallsAreUsualByDefault(t *testing.T) {
	for range 2 {
		if process.Load().allows() {
			t.Fatal("a call is raw although no program has asked for that")
		}
	}
}

func TestCallsAreRawOnlyWhileATimerRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newRawPeriod()
		for range 3 {
			if p.allows() {
				t.Fatal("the first call of a period is raw, so the monitor sleeps on")
			}
			time.Sleep(rawFor - time.Nanosecond)
			if !p.allows() {
				t.Fatal("a later call is not raw")
			}
			time.Sleep(time.Nanosecond)
			synctest.Wait()
		}
	})
}

func TestRawCallsBehaveLikeUsualOnes(t *testing.T) {
	UseRawCalls()
	defer process.Store(nil)
	t.Run("write", TestWriterNeverWaits)
	t.Run("read", TestReadEndsWithADeadlineAndWithClose)
}
