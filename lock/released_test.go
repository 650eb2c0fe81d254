//go:build long

package lock

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/backoff"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

// releasedJob is the job of v0.14.0, without its logs and counters. Do not adapt it to later changes.
type releasedJob struct {
	*Locker
	name   string
	period time.Duration
	run    func(context.Context, time.Time) error
}

func (j *releasedJob) schedule(ctx context.Context) {
	pause := backoff.New(time.Second, j.period)
	for ctx.Err() == nil {
		start, err := j.runIfDue(ctx)
		wait := time.Until(start.Add(j.period))
		if err == nil {
			pause.Reset()
		} else if ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
			wait = min(wait, pause.Next())
		}
		tasks.Sleep(ctx, wait)
	}
}

func (j *releasedJob) runIfDue(ctx context.Context) (start time.Time, err error) {
	held, err := j.Lock(ctx, "job:"+j.name)
	start = time.Now().UTC().Truncate(j.period)
	if err != nil {
		return start, err
	}
	defer held.Unlock(ctx)
	running, cancel := context.WithCancel(held.Context())
	defer cancel()
	stop := context.AfterFunc(ctx, cancel)
	defer stop()

	record, err := j.readAtOwner(running, "job-done:"+j.name)
	if err != nil && !errors.Is(err, cluster.ErrNotFound) {
		return start, err
	}
	if j.covers(record.Value, start) {
		return start, nil
	}
	if err := j.run(holding{running, held}, start); err != nil {
		return start, err
	}
	return start, j.recordDone(ctx, start)
}

func (j *releasedJob) recordDone(ctx context.Context, start time.Time) error {
	ctx, cancel := context.WithTimeout(failure.WithRetries(context.WithoutCancel(ctx)), j.ttl)
	defer cancel()
	for {
		_, err := j.c.Update(ctx, "job-done:"+j.name, func(record string, _ bool) (string, error) {
			if j.covers(record, start) {
				return record, nil
			}
			return strconv.FormatInt(start.UnixNano(), 10), nil
		}, cluster.TTL(2*j.period+time.Minute))
		if err == nil || !failure.IsTemporary(err) || ctx.Err() != nil {
			return err
		}
		tasks.Sleep(ctx, retryAfter)
	}
}

func (*releasedJob) covers(record string, start time.Time) bool {
	done, err := strconv.ParseInt(record, 10, 64)
	return err == nil && done >= start.UnixNano()
}
