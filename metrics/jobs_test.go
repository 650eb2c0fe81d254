//go:build long

package metrics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

// The job succeeds once, at the start of a minute, and then fails. Only the node's own collector is registered.
func TestLastSuccessOfAJob(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(2)
		first := time.Now().Truncate(time.Minute).Add(time.Minute)
		time.Sleep(time.Until(first))
		for _, n := range append(nodes, nodes[0]) {
			locker, err := lock.New(n.Node, lock.Options{Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				s.T.Fatal(err)
			}
			succeedsOnce := func(_ context.Context, start time.Time) error {
				if start.Equal(first) {
					return nil
				}
				return errors.New("the mail server is down")
			}
			err = errors.Join(locker.Every(s.T.Context(), "report", 5*time.Second, succeedsOnce),
				locker.Schedule(s.T.Context(), "new \xff", lock.Daily{Hour: 3}, succeedsOnce))
			if err != nil {
				s.T.Fatal(err)
			}
		}
		success := fmt.Sprintf(`job_last_success_timestamp_seconds{name="report"} %g`, float64(first.Unix()))
		for failing, wait := range []time.Duration{time.Second, 50 * time.Second} {
			time.Sleep(wait)
			for _, n := range nodes {
				wantSeries(s.T, n, true, success, fmt.Sprint(`job_failing{name="report"} `, failing), "job_last_success_timestamp_seconds{name=\"new \uFFFD\"} 0")
			}
		}
		wantSeries(s.T, nodes[1], true, `condition{cache="",condition="job_failing",level="amber"`)
	})
}
