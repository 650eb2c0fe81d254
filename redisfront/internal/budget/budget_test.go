package budget

import "testing"

func TestLargeAccountsLeaveRoomForSmallOnes(t *testing.T) {
	const value = 1 << 20
	pool := &Pool{Limit: 512 * value}
	for range 20 {
		for stalled := (&Account{Pool: pool}); stalled.Take(value); {
		}
	}
	if used := pool.Used(); used > pool.Limit || used < pool.Limit/2 {
		t.Errorf("the accounts hold %d bytes of %d", used, pool.Limit)
	}
	if other := (&Account{Pool: pool}); !other.Take(value) {
		t.Error("another connection has no room for one value")
	}
}
