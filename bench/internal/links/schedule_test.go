package links

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
)

func TestScheduleCountsCallsAndFindsTheRecovery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := Schedule{Rate: 10, For: 2 * time.Second, CountFrom: time.Second, Deadline: time.Second, RateAfter: 2}
		got := s.run(func(i int) error {
			switch i {
			case 3, 12, 21, 22: // before, among and after the calls that count
				return cluster.ErrOverloaded
			case 10:
				time.Sleep(1100 * time.Millisecond)
			}
			return nil
		})
		want := Calls{Done: 8, Refused: 1, Failed: 1, Longest: 1100 * time.Millisecond, Failure: errLate.Error(), TroubleUntil: 3 * time.Second}
		if got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}
