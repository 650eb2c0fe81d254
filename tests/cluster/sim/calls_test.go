package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
)

// A misfit says what a plan lacks for one of its steps.
type misfit string

func workOf[T workload](w *world) (x T) {
	for _, candidate := range w.work {
		if x, ok := candidate.(T); ok {
			return x
		}
	}
	panic(misfit(fmt.Sprintf("it needs the workload %T", x)))
}

func (s step) means(p *process) bool {
	return len(s.hosts) == 0 && p.pause == nil || slices.Contains(s.hosts, p.host.Name())
}

func (w *world) servingIn(s step) []*process {
	return w.all(func(p *process) bool { return p.state == serving && s.means(p) })
}

var errNobodyServes = errors.New("no such process serves")

func onEach(do func(*world, *process) error) func(*world, step) error {
	return func(w *world, s step) (err error) {
		list := w.servingIn(s)
		if len(list) < max(len(s.hosts), 1) {
			return errNobodyServes
		}
		for _, p := range list {
			if err := do(w, p); err != nil {
				return fmt.Errorf("%v: %w", p, err)
			}
		}
		return nil
	}
}

// inParallel makes so many calls, and returns one of their errors.
func (w *world) inParallel(count int, call func(s *story, i int) error) error {
	var errs [32]error
	var calls sync.WaitGroup
	for first := range errs {
		s := w.newStory()
		calls.Go(func() {
			for i := first; i < count; i += len(errs) {
				errs[first] = cmp.Or(errs[first], call(s, i))
			}
		})
	}
	calls.Wait()
	return cmp.Or(errs[:]...)
}

// settle lets the deploys finish, and waits until the members are a whole cluster by themselves.
func (w *world) settle(s step) error {
	w.deploys.Wait()
	if !await(cmp.Or(s.time, healsWithin), func() bool { return w.areWhole(s.means) }) {
		return fmt.Errorf("the members have these tables:%s", w.describeTables())
	}
	return nil
}

func (w *world) awaitEnd(s step) error {
	for _, p := range w.runningOn(s.hosts...) {
		select {
		case <-p.ended:
		case <-time.After(leavesWithin + closesWithin):
			return fmt.Errorf("%v still runs", p)
		}
	}
	return nil
}

func hasLocalHit(w *world, p *process) error { return workOf[*locals](w).stillKeeps(p) }

// filled is how many entries the step fill sets. They fit into the reserve of a full node.
const filled = 1000

// fill writes every account, and sets entries that nobody writes again.
func (w *world) fill(s step) error {
	ctx, x, list := context.Background(), workOf[*ledger](w), w.servingIn(s)
	if len(list) == 0 {
		return errNobodyServes
	}
	x.untouched = nil
	for i := range filled {
		x.untouched = append(x.untouched, entry{fmt.Sprint("kept", i), w.now()})
	}
	return w.inParallel(filled, func(s *story, i int) error {
		p, key := oneOf(s.r, list...), x.untouched[i].key
		a := x.on(p)
		err := a.kept.Set(ctx, key, []byte(key))
		if i < accounts {
			err = errors.Join(err, x.post(ctx, s, p, i, s.log.Next()))
		}
		if i < len(rowKeys) {
			err = errors.Join(err, a.cleared.Set(ctx, rowKeys[i], nil), a.tagged.Set(ctx, rowKeys[i], nil, cluster.Tags("all")))
		}
		return err
	})
}

// fillTombstones gives most slots something to forget: values are deleted, or replaced by some that expire within 20 s.
func (w *world) fillTombstones(s step) error {
	ctx, c := context.Background(), workOf[*ledger](w).on(w.servingIn(s)[0]).kept
	return w.inParallel(2*filled, func(s *story, i int) error {
		key := "litter" + s.log.Next()
		if err := c.Set(ctx, key, nil, cluster.TTL(time.Hour)); err != nil {
			return err
		}
		if s.oneIn(4) {
			return c.Delete(ctx, key)
		}
		return c.Set(ctx, key, nil, cluster.TTL(oneOf(s.r, time.Second, time.Duration(i+1)*10*time.Millisecond)))
	})
}

// callAccounts makes a call for each account, as a step's duration says.
func (w *world) callAccounts(s step, call func(context.Context, *story, int) error) error {
	time.Sleep(time.Microsecond) // calls of one instant count as concurrent
	return w.inParallel(accounts, func(caller *story, i int) error {
		if s.time == 0 {
			return call(context.Background(), caller, i)
		}
		ctx, cancel := within(s.time)
		defer cancel()
		_ = call(ctx, caller, i)
		return nil
	})
}

// writeAccounts leaves some out, so that it does not hide what earlier steps have done.
func (w *world) writeAccounts(s step) error {
	x, list := workOf[*ledger](w), w.servingIn(s)
	return w.callAccounts(s, func(ctx context.Context, s *story, i int) error {
		if len(list) == 0 {
			return errNobodyServes
		}
		if s.oneIn(3) {
			return nil
		}
		return x.write(ctx, s, oneOf(s.r, list...), i)
	})
}

// deleteSome deletes a few of the values that it finds. A quorum that has started empty finds none, which is as well,
// because the guarantees except that it vanishes unseen.
func (w *world) deleteSome(s step) error {
	x, list := workOf[*ledger](w), w.servingIn(s)
	return w.callAccounts(s, func(ctx context.Context, s *story, i int) error {
		if len(list) == 0 || !s.oneIn(6) {
			return nil
		}
		p := oneOf(s.r, list...)
		if _, err := x.on(p).kept.Get(ctx, fmt.Sprint(i)); err != nil {
			return err
		}
		return x.post(ctx, s, p, i, "")
	})
}

func (w *world) readAccounts(s step) error {
	x := workOf[*ledger](w)
	if s.time > 0 && len(w.servingIn(s)) == 0 {
		return nil
	}
	return onEach(func(w *world, p *process) error {
		err := w.callAccounts(s, func(ctx context.Context, s *story, i int) error { return x.read(ctx, s, p, i) })
		if err != nil || s.time > 0 {
			return err
		}
		return x.readUntouched(w.newStory().since(w.now(), p), p)
	})(w, s)
}

func clearAndInvalidate(w *world, p *process) error {
	ctx, x := context.Background(), workOf[*ledger](w)
	x.cleared = true
	return errors.Join(x.on(p).cleared.Clear(ctx), x.on(p).tagged.InvalidateTags(ctx, "all"))
}

func (w *world) healEverything(step) error {
	w.endFaults()
	return nil
}

// recoversWithin is how soon no call fails any more, after trouble in which no process has died.
const recoversWithin = 3 * time.Second

// isAvailable lets all joins and leaves finish. Soon after that, reads and writes must succeed.
func (w *world) isAvailable(s step) error {
	await(w.startsWithin(), func() bool {
		return len(w.all(func(p *process) bool { return p.state < serving || p.state == leaving })) == 0
	})
	time.Sleep(recoversWithin)
	return errors.Join(w.readAccounts(s), w.writeAccounts(s))
}
