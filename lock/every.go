package lock

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/backoff"
	"github.com/peercache/peercache/internal/base/requestctx"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/callback"
	"github.com/peercache/peercache/internal/node/requests/failure"
)

// Every runs the job with this name once in each period, on one of the replicas that call Every. It returns at once, and
// the job stays scheduled until ctx ends or the node leaves. The job gets the start of its period. Periods follow the
// clock in UTC, so 24 hours start at midnight, and a week on Monday.
// The current period counts too, but a missed one is not made up for. A Locker takes each name once.
//
// The job holds a lock, so a long run delays the next. Its context ends when that lock is lost, ctx ends, or the node
// leaves. Leave waits for the job to return. If its replica leaves or crashes before the job has returned nil, another
// replica takes over. After a crash that takes up to Options.TTL, so shorter periods may be missed.
// An error or a panic is logged, and each replica tries again after pauses that double from 1 s.
//
// So a job can run twice in a period. That happens after an attempt that did not finish, or whose success is not recorded
// in time. It also happens if the record is lost, as in a restart of all, or if two hold the lock (see the package's comment).
// A job such as a payment must therefore store its period's start under a unique key, in its own database transaction.
func (l *Locker) Every(ctx context.Context, name string, period time.Duration, run func(ctx context.Context, start time.Time) error) error {
	switch {
	case name == "" || len(name) > 255:
		return fmt.Errorf("lock: the job's name has %d bytes: want 1 to 255", len(name))
	case period < time.Second || period > 366*24*time.Hour:
		return fmt.Errorf("lock: the job's period is %v: want 1s to 366 days, like time.Hour", period)
	case run == nil:
		return errors.New("lock: Every needs a function")
	case ctx.Err() != nil:
		return fmt.Errorf("lock: %w", ctx.Err())
	}
	running := node.Of(l.node).Tasks.Context()
	if running.Err() != nil {
		return fmt.Errorf("lock: %w", cluster.ErrClosed)
	}
	name = strings.Clone(name)
	if _, isTaken := l.jobs.LoadOrStore(name, nil); isTaken {
		return errors.New("lock: a job with this name is scheduled already")
	}
	j := &job{Locker: l, name: name, lockName: "job:" + name, recordKey: "job-done:" + name, period: period, run: run}
	ctx, cancel := context.WithCancel(requestctx.KeepEnd(ctx))
	stopped := make(chan struct{})
	forgetClose := context.AfterFunc(running, cancel)
	forgetLeave := l.node.OnLeave(func(context.Context) {
		cancel()
		<-stopped
	})
	go func() { // ends with ctx, once the job has returned
		defer close(stopped)
		defer l.jobs.Delete(name)
		defer forgetClose()
		defer forgetLeave()
		j.schedule(ctx)
	}()
	return nil
}

// job is a call of Every. A lock alone would let a replica with a late timer run it again. So the holder also stores
// a record, with the start of the last period that is done.
type job struct {
	*Locker
	name, lockName, recordKey string
	period                    time.Duration
	run                       func(context.Context, time.Time) error
}

func (j *job) schedule(ctx context.Context) {
	pause := backoff.New(time.Second, j.period)
	for ctx.Err() == nil {
		start, err := j.runIfDue(ctx)
		wait := time.Until(start.Add(j.period))
		if err == nil {
			pause.Reset()
		} else if ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
			j.log.Error("lock: a job has failed", "job", j.name, "period", start, "err", err)
			wait = min(wait, pause.Next())
		}
		tasks.Sleep(ctx, wait)
	}
}

// runIfDue runs the job unless the current period is done, and returns the start of that period.
func (j *job) runIfDue(ctx context.Context) (start time.Time, err error) {
	held, err := j.Lock(ctx, j.lockName)
	start = time.Now().UTC().Truncate(j.period)
	if err != nil {
		return start, err
	}
	defer held.Unlock(ctx) // it counts its failures, and the lock expires
	running, cancel := context.WithCancel(held.Context())
	defer cancel()
	stop := context.AfterFunc(ctx, cancel)
	defer stop()

	record, err := j.readAtOwner(running, j.recordKey)
	if err != nil && !errors.Is(err, cluster.ErrNotFound) {
		return start, err
	}
	if covers(record.Value, start) {
		return start, nil
	}
	if err := j.call(holding{running, held}, start); err != nil {
		return start, err
	}
	return start, j.recordDone(ctx, start)
}

// call survives a panic, which would otherwise end one replica after the other.
func (j *job) call(ctx context.Context, start time.Time) error {
	late := time.AfterFunc(j.period, func() { j.log.Warn("lock: a job runs for longer than its period, and delays the next", "job", j.name) })
	defer late.Stop()
	return callback.New(nil, j.log, nil).Call("a job", func() error { return j.run(ctx, start) })
}

// recordDone goes on after ctx has ended or the lock is lost, because the work is done. The record expires, so a clock
// that was far ahead holds the job up only for a while.
func (j *job) recordDone(ctx context.Context, start time.Time) error {
	ctx, cancel := context.WithTimeout(failure.WithRetries(context.WithoutCancel(ctx)), j.ttl)
	defer cancel()
	for {
		_, err := j.c.Update(ctx, j.recordKey, func(record string, _ bool) (string, error) {
			if covers(record, start) {
				return record, nil
			}
			return strconv.FormatInt(start.UnixNano(), 10), nil
		}, cluster.TTL(2*j.period+time.Minute))
		if err == nil {
			return nil
		}
		if !failure.IsTemporary(err) || ctx.Err() != nil {
			return fmt.Errorf("it has run, but may run again, because that was not recorded: %w", node.Behind(j.c).Core().CountGivenUp(err))
		}
		tasks.Sleep(ctx, retryAfter)
	}
}

// covers reports whether a record is of the period with this start, or of a later one.
func covers(record string, start time.Time) bool {
	done, err := strconv.ParseInt(record, 10, 64)
	return err == nil && done >= start.UnixNano()
}
