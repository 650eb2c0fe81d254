package lock

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/symptoms"
)

// A lock alone would let a replica with a late timer run a job again, and forget a run that was cut off. So a job has two records.
const (
	doneKey  = "job-done:"  // the last time that needs no run, in Unix nanoseconds. v0.14.0 has only this one.
	begunKey = "job-begun:" // a lastRun, as JSON

	// keepRunFor is how long a lastRun outlives its period.
	keepRunFor = 7 * 24 * time.Hour
)

// lastRun is the run of a job that has begun last, and what the status needs to know of earlier ones.
type lastRun struct {
	Due       time.Time `json:"due"`
	Running   bool      `json:"running"`   // it must be finished before any later time
	Takeovers int       `json:"takeovers"` // for this Due
	Failures  int       `json:"failures"`  // for this Due
	Failed    time.Time `json:"failed"`    // the last failure since the last success
	Succeeded time.Time `json:"succeeded"`
	GivenUp   time.Time `json:"given_up"`
}

// read returns the job's records. If the lastRun is lost, the one that this replica has seen last stands in.
func (j *job) read(ctx context.Context) (done time.Time, r lastRun, err error) {
	var values []string
	for _, key := range []string{doneKey, begunKey} {
		item, err := j.readAtOwner(ctx, key+j.name)
		if err != nil && !errors.Is(err, cluster.ErrNotFound) {
			return done, r, err
		}
		values = append(values, item.Value)
	}
	done, j.stored = parseDone(values[0]), cmp.Or(values[1], j.stored)
	_ = json.Unmarshal([]byte(j.stored), &r)
	if done.IsZero() { // it may have expired while no replica ran the job, or after the clocks were set back
		j.last = slices.MinFunc([]time.Time{j.last, cmp.Or(r.Due, j.last), j.now()}, time.Time.Compare)
	} else if !done.After(j.now()) {
		j.last = done
	}
	if !done.Before(r.Due) { // v0.14.0 has succeeded since
		r.Failed = time.Time{}
	}
	j.seen.Store(&r)
	return done, r, nil
}

func parseDone(record string) time.Time {
	nanos, err := strconv.ParseInt(record, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(0, nanos).UTC()
}

// recordDone never goes back. The record expires after two periods, so a clock that was far ahead holds the job up only for a while.
func (j *job) recordDone(ctx context.Context, done time.Time) error {
	period := j.periodFrom(done)
	ttl := period + j.periodFrom(done.Add(period)) + time.Minute
	return j.update(ctx, doneKey, ttl, func(old string, _ bool) (string, error) {
		if parseDone(old).After(done) {
			return old, nil
		}
		return strconv.FormatInt(done.UnixNano(), 10), nil
	})
}

// recordRun fails if another replica has written the record since this one has read it, as during a pause.
func (j *job) recordRun(ctx context.Context, r lastRun) error {
	encoded, _ := json.Marshal(r) // none of its times is beyond the year 9999
	err := j.update(ctx, begunKey, j.periodFrom(r.Due)+keepRunFor, func(old string, found bool) (string, error) {
		if found && old != j.stored && old != string(encoded) {
			return "", ErrLost
		}
		return string(encoded), nil
	})
	if err == nil {
		j.stored = string(encoded)
		j.seen.Store(&r)
	}
	return err
}

// update changes a record, also through a failover.
func (j *job) update(ctx context.Context, key string, ttl time.Duration, change func(string, bool) (string, error)) error {
	ctx, cancel := context.WithTimeout(failure.WithRetries(ctx), j.ttl)
	defer cancel()
	for {
		_, err := j.c.Update(ctx, key+j.name, change, cluster.TTL(ttl))
		if err == nil {
			return nil
		}
		if !failure.IsTemporary(err) || ctx.Err() != nil {
			return fmt.Errorf("its record was not stored, so a run may be repeated: %w", node.Behind(j.c).Core().CountGivenUp(err))
		}
		tasks.Sleep(ctx, retryAfter)
	}
}

// report tells the status what this replica knows.
func (j *job) report(to *symptoms.Report) {
	r, lateAt := cmp.Or(j.seen.Load(), new(lastRun)), j.lateAt.Load()
	to.Jobs = append(to.Jobs, symptoms.Job{
		Name: j.name, Succeeded: r.Succeeded, GivenUp: r.GivenUp, Now: j.now(),
		IsLate: lateAt != nil && time.Now().After(*lateAt), IsStuck: j.isStuck.Load(), HasFailed: !r.Failed.IsZero(),
	})
}
