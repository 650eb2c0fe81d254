// Since v0.14.0.

package main

import (
	"context"
	"time"

	"github.com/peercache/peercache/cluster"
)

func init() { writers = append(writers, writeJob) }

const jobPeriod = 24 * time.Hour

// writeJob runs a job once.
func writeJob(ctx context.Context, n *cluster.Node, _ *manifest) error {
	locks, err := openLocks(n)
	if err != nil {
		return err
	}
	scheduled, cancel := context.WithCancel(ctx)
	defer cancel()
	ran, noteRun := context.WithCancel(ctx)
	defer noteRun()
	err = locks.Every(scheduled, "report", jobPeriod, func(context.Context, time.Time) error {
		noteRun()
		return nil
	})
	if err != nil {
		return err
	}
	<-ran.Done()
	recorded, err := locks.Lock(ctx, "job:report") // the job holds it until it has recorded its run
	if err != nil {
		return err
	}
	return recorded.Unlock(ctx)
}
