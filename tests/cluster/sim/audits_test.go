package sim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A demand holds for a whole run. These steps demand something at one point of it, or prepare that.

func (w *world) mark(step) error {
	w.markedAt = w.now()
	w.dropped.Store(0)
	return nil
}

func (w *world) isWithin(s step) error {
	if took := w.now() - w.markedAt; took > s.time {
		return fmt.Errorf("it has taken %v", took)
	}
	return nil
}

func (w *world) isAfter(s step) error {
	if took := w.now() - w.markedAt; took < s.time {
		return fmt.Errorf("it has taken only %v", took)
	}
	return nil
}

func (w *world) isStable(step) error {
	if count := w.dropped.Load(); count > 0 {
		return fmt.Errorf("%d members were dropped", count)
	}
	return nil
}

// awaitMembers returns at the moment when the hosts' tables have so many members.
func (w *world) awaitMembers(s step) error {
	return onEach(func(w *world, p *process) error {
		for end := w.now() + healsWithin; w.now() < end; time.Sleep(200 * time.Microsecond) {
			if len(p.parts.Members.View().Table.Members) == int(s.number) {
				return nil
			}
		}
		return fmt.Errorf("the members have these tables:%s", w.describeTables())
	})(w, s)
}

func (w *world) keepsQuorum(s step) error { return w.holdsThroughout(s, hasQuorum) }
func (w *world) lacksQuorum(s step) error { return w.holdsThroughout(s, hasNoQuorum) }

// holdsThroughout repeats a check on the step's nodes for its duration.
func (w *world) holdsThroughout(s step, check func(*world, *process) error) error {
	var err error
	fails := func() bool {
		err = onEach(check)(w, s)
		return err != nil
	}
	await(s.time, fails)
	return err
}

func hasQuorum(_ *world, p *process) error {
	if !p.parts.Authority.MayAnswer() {
		return errors.New("it may not answer")
	}
	return nil
}

func hasNoQuorum(_ *world, p *process) error {
	if p.parts.Authority.MayAnswer() {
		return errors.New("it may answer")
	}
	return nil
}

func (w *world) boundLoss(s step) error {
	return onEach(func(w *world, p *process) error { return w.findsEntries(p, int(s.number)) })(w, s)
}

// findsEntries returns an error if a read fails or is stale, or if more than so many entries in a hundred are lost.
func (w *world) findsEntries(p *process, mayLose int) error {
	time.Sleep(time.Microsecond) // calls of one instant count as concurrent
	x, begun := workOf[*ledger](w), w.now()
	var written, missed atomic.Int64
	err := w.inParallel(accounts, func(_ *story, i int) error {
		value, err := x.on(p).kept.Get(w.life, fmt.Sprint(i))
		if err != nil && !cluster.IsMiss(err) {
			return err
		}
		origin, newer := x.trace(i, string(value), begun)
		if newer.value != "" {
			written.Add(1)
		}
		if newer.From <= origin.To {
			return nil
		}
		if err == nil {
			w.fail(stale, "at %v, %v has %q for the key %d, although %q was written %v", begun, p, value, i, newer.value, newer.Span)
		} else {
			missed.Add(1)
		}
		return nil
	})
	missing, errMany := x.missUntouched(w.newStory().since(begun, p), p)
	if err != nil || errMany != nil {
		return errors.Join(err, errMany)
	}
	count := len(missing) + int(missed.Load())
	total := len(x.untouched) + int(written.Load())
	if 100*count > mayLose*total {
		w.fail(lost, "at %v, %v misses %d of %d entries, want at most %d%%", begun, p, count, total, mayLose)
	}
	return nil
}

func findsNothing(w *world, p *process) error {
	x := workOf[*ledger](w)
	keys := x.untouchedKeys()
	for i := range accounts {
		keys = append(keys, fmt.Sprint(i))
	}
	values, err := x.on(p).kept.GetMany(w.life, keys)
	if len(values) > 0 {
		return fmt.Errorf("it finds %d values", len(values))
	}
	return err
}

// readRepeatedly reads for twice the default Patience and more. These reads may fail.
func (w *world) readRepeatedly(s step) error {
	for range 9 {
		_ = w.readAccounts(step{hosts: s.hosts, time: time.Second})
		time.Sleep(4 * time.Second)
	}
	return nil
}

func (w *world) deleteAccounts(s step) error {
	x := workOf[*ledger](w)
	return onEach(func(w *world, p *process) error {
		return w.callAccounts(s, func(ctx context.Context, s *story, i int) error { return x.post(ctx, s, p, i, "") })
	})(w, s)
}

// expireAccounts gives each account a new value, and waits until that has long expired.
func expireAccounts(w *world, p *process) error {
	x := workOf[*ledger](w)
	err := w.callAccounts(step{}, func(ctx context.Context, _ *story, i int) error {
		x.noteRemoved(i)
		return x.set(ctx, p, fmt.Sprint(i), []byte("brief"), cluster.TTL(time.Second))
	})
	time.Sleep(time.Minute)
	return err
}

// untagged is how many accounts may lose their tags after writeTagged. Two of the others share each tag.
const untagged = 40

func userOf(account int) string { return fmt.Sprint("user", account/2) }

func (w *world) writeTagged(s step) error {
	x, p := workOf[*ledger](w), w.servingIn(s)[0]
	x.killedAtLogin = w.countKilled()
	return w.callAccounts(s, func(ctx context.Context, s *story, i int) error {
		return x.post(ctx, s, p, i, s.log.Next(), cluster.Tags(userOf(i)))
	})
}

// ifQuorate skips a step if too few members run. Otherwise it first waits until they are a cluster, and ready.
func ifQuorate(do func(*world, step) error) func(*world, step) error {
	return func(w *world, s step) error {
		if len(w.members()) < max(w.fence, 1) {
			return nil
		}
		if !await(healsWithin, func() bool { return agree(w.members()) && w.allReady() == nil }) {
			return fmt.Errorf("the members have these tables:%s", w.describeTables())
		}
		return do(w, s)
	}
}

// deleteInEachWay removes some values of writeTagged in each way that there is, and overwrites so many others.
func (w *world) deleteInEachWay(overwrites step) error {
	x, s := workOf[*ledger](w), w.newStory()
	p := s.pick()
	c := x.on(p).kept
	var errs []error
	for i, account := range s.r.Perm(untagged)[:8+overwrites.number] {
		value := ""
		if i >= 8 {
			value = s.log.Next()
		}
		errs = append(errs, x.post(w.life, s, p, account, value))
	}
	listed, invalidated := untagged+s.r.IntN(accounts-untagged), untagged+s.r.IntN(accounts-untagged)
	for key, err := range c.KeysWithTag(w.life, userOf(listed)) {
		errs = append(errs, err, c.Delete(w.life, key))
	}
	errs = append(errs, c.InvalidateTags(w.life, userOf(invalidated)))
	brief := s.r.IntN(untagged)
	errs = append(errs, c.Set(w.life, fmt.Sprint(brief), []byte("brief"), cluster.TTL(time.Second)))
	time.Sleep(2 * time.Second)
	x.noteRemoved(listed, listed^1, invalidated, invalidated^1, brief)
	return errors.Join(errs...)
}

// beginListings lists the ledger again and again for the duration, beside the next steps, in small pages and in large ones.
func (w *world) beginListings(s step) error {
	x := workOf[*ledger](w)
	c, want, end := x.on(w.servingIn(s)[0]).kept, x.untouched, w.now()+s.time
	err := w.inParallel(50, func(s *story, _ int) error {
		key := "deleted" + s.log.Next()
		return errors.Join(c.Set(w.life, key, nil), c.Delete(w.life, key))
	})
	for _, size := range []int{60, 2 * filled} {
		w.tasks.Go(func() {
			for w.now() < end {
				if err := x.listInPages(w.newStory(), size, want); err != nil {
					w.fail("pages list each key once", "at %v: %v", w.now(), err)
					return
				}
			}
		})
	}
	return err
}

// listInPages reads each page on a random node. A page that fails is repeated with the same cursor.
func (x *ledger) listInPages(s *story, size int, want []entry) error {
	listed, end := make(map[string]bool), s.now()+time.Minute
	for cursor, done := uint64(0), false; !done; time.Sleep(10 * time.Millisecond) {
		p := s.pick()
		keys, next, err := x.on(p).kept.KeysPage(s.life, cursor, size)
		mayRepeat := errors.Is(err, cluster.ErrUnavailable) || errors.Is(err, cluster.ErrClosed)
		if err != nil && (!mayRepeat || s.now() > end) {
			return err
		}
		for _, key := range keys {
			if listed[key] || strings.HasPrefix(key, "deleted") {
				return fmt.Errorf("%v lists %s twice, or after its deletion", p, key)
			}
			listed[key] = true
		}
		cursor, done = next, next == 0 && err == nil
	}
	for _, e := range want {
		if !listed[e.key] {
			return fmt.Errorf("%s is not listed", e.key)
		}
	}
	return nil
}
