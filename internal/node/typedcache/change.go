package typedcache

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/requestctx"
)

// Change keeps a cache from being behind its source, also if the process dies just after its commit. It marks the
// keys (change_marks.go), deletes them, commits, and removes the marks. A load gets its lease, reads the key's
// marks, and only then queries (loading/marked.go). So a load is in one of three cases:
//
//   - It has read the marks before the mark was there. Then its lease is older than the Delete, which voids it.
//   - It has seen the mark. Then its result is not stored, and goes only to callers that came before its query.
//   - It has read the marks after the mark has ended. Then its query follows the commit.

// maxChangeRounds is how often a Change marks and deletes its keys. A failover spoils one or two rounds.
const maxChangeRounds = 5

var errNoChangeTimeout = errors.New("cluster: Change needs Options.ChangeTimeout")

// Change is documented at cluster.Cache.Change.
func (c *Cache[V]) Change(ctx context.Context, commit func(context.Context) error, keys ...string) error {
	if err := c.checkChange(ctx, commit, keys); err != nil {
		return c.unsent(fmt.Errorf("%w: %w", failure.ErrCommitNotRun, err))
	}
	m := c.marks.newMark(c.namespace(), keys)
	deadline, err := c.prepareChange(failure.WithRetries(ctx), m, keys)
	if err != nil {
		m.remove(ctx)
		return fmt.Errorf("%w: %w", failure.ErrCommitNotRun, c.CountGivenUp(err))
	}
	if err := c.commitAndDelete(ctx, deadline, commit, keys); err != nil {
		return err // the source may still commit, so the marks stay
	}
	m.remove(ctx)
	return nil
}

func (c *Cache[V]) checkChange(ctx context.Context, commit func(context.Context) error, keys []string) error {
	if c.marks == nil {
		return errNoChangeTimeout
	}
	if commit == nil {
		return errors.New("cluster: Change needs a function")
	}
	if err := c.parts.Gate.Check(ctx, keys...); err != nil {
		return err
	}
	_, err := c.register()
	return err
}

// prepareChange marks and deletes the keys, and returns the deadline of the commit. The marks outlast that.
func (c *Cache[V]) prepareChange(ctx context.Context, m *mark, keys []string) (deadline time.Time, err error) {
	timeout := c.o.ChangeTimeout
	for round := 1; ; round++ {
		begun := time.Now()
		err := c.markAndDelete(ctx, m, keys)
		now := time.Now()
		took := now.Sub(begun)
		switch {
		case err != nil:
			answerLost := errors.Is(err, failure.ErrUnavailable) && !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
			if !answerLost || round == maxChangeRounds {
				return time.Time{}, err
			}
		case took < timeout:
			return now.Add(timeout), c.parts.Gate.Check(ctx) // tx.Commit and the like do not look at the context
		case round == maxChangeRounds:
			return time.Time{}, fmt.Errorf("%w: it took %v to mark and delete the keys, and ChangeTimeout is %v", failure.ErrUnavailable, took, timeout)
		}
	}
}

// markAndDelete waits for a failover in both steps.
func (c *Cache[V]) markAndDelete(ctx context.Context, m *mark, keys []string) error {
	if len(keys) == 0 {
		return nil
	}
	if err := m.add(ctx, 2*c.o.ChangeTimeout); err != nil {
		if !failure.IsTemporary(err) { // Change counts the others
			c.CountFailed(err)
		}
		return err
	}
	return c.parts.Calls.DeleteAll(ctx, c.namespace(), keys, max(c.WriteWait(), c.parts.Gate.WriteTimeout()))
}

// commitAndDelete runs commit, and then deletes the keys again, also after a panic. That is for what the marks
// do not cover: a commit that comes too late, lost marks, and replicas without ChangeTimeout.
func (c *Cache[V]) commitAndDelete(ctx context.Context, deadline time.Time, commit func(context.Context) error, keys []string) error {
	defer func() {
		if len(keys) > 0 {
			_ = c.Delete(context.WithoutCancel(ctx), keys...) // a failure is counted, and retried in the background
		}
	}()
	committing, cancel := requestctx.WithDeadline(ctx, deadline)
	defer cancel()
	err := commit(committing)
	if err == nil && time.Now().After(deadline) { // tx.Commit and the like do not look at the context
		c.parts.Log.Warn("cluster: a commit took longer than ChangeTimeout, so reads may have been behind the source", "cache", c.Name(), "limit", c.o.ChangeTimeout)
	}
	return err
}
