package outbox

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// silentDriver ignores contexts, as lib/pq does while it waits for a host that has vanished.
type silentDriver struct {
	driver.Connector
	calls atomic.Int64
}

const tcpGivesUp = 15 * time.Minute

func (d *silentDriver) Connect(context.Context) (driver.Conn, error) {
	d.calls.Add(1)
	time.Sleep(tcpGivesUp)
	return nil, errDown
}

func TestStatementsEndAlthoughTheDriverHangs(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		silent := new(silentDriver)
		db := sql.OpenDB(silent)
		defer db.Close()
		database := postgres{db: db, running: make(chan struct{}, maxHanging)}
		for range 2 {
			for range maxHanging + 1 {
				begun := time.Now()
				_, _, err := database.records(t.Context())
				if !errors.Is(err, context.DeadlineExceeded) || time.Since(begun) > stepTimeout {
					t.Fatalf("got %v after %v", err, time.Since(begun))
				}
			}
			if calls := silent.calls.Swap(0); calls != maxHanging {
				t.Errorf("%d statements hang, want %d", calls, maxHanging)
			}
			time.Sleep(tcpGivesUp)
		}
	})
}
