package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/tests/tools/harness"
)

const racingKeys = 240

// race calls f for many new keys at once, and returns one of its errors.
func (w *world) race(f func(key string) error) error {
	errs := make([]error, racingKeys)
	var all sync.WaitGroup
	for i := range errs {
		key := "race" + w.log.Next()
		all.Go(func() { errs[i] = f(key) })
	}
	all.Wait()
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	if len(errs) > 0 {
		return fmt.Errorf("%d of %d keys: %w", len(errs), racingKeys, errs[0])
	}
	return nil
}

// deletesHold begins a Set of each key on the first host, and a Delete on the second some time later.
func (w *world) deletesHold(s step) error {
	setters, deleters := w.runningOn(s.hosts[0]), w.runningOn(s.hosts[1])
	if len(setters) == 0 || len(deleters) == 0 {
		return errNobodyServes
	}
	ctx, x := context.Background(), workOf[*shared](w)
	setter, deleter := x.on(setters[0]).patient, x.on(deleters[0]).patient
	return w.race(func(key string) error {
		set := make(chan error)
		go func() { set <- setter.Set(ctx, key, []byte(key)) }()
		time.Sleep(s.time)
		deleteErr, setErr := deleter.Delete(ctx, key), <-set
		if deleteErr != nil || setErr != nil && !errors.Is(setErr, cluster.ErrUnavailable) {
			return errors.Join(deleteErr, setErr)
		}
		if _, err := setter.Get(ctx, key); !cluster.IsMiss(err) {
			return fmt.Errorf("a read after the Delete returns %v", err)
		}
		return nil
	})
}

// claimsLast sets keys with IfAbsent, and reads each one shortly before its TTL has passed since the Set's return.
func (w *world) claimsLast(s step) error {
	ctx, x := context.Background(), workOf[*shared](w)
	return onEach(func(w *world, p *process) error {
		return w.race(func(key string) error {
			if err := x.on(p).patient.Set(ctx, key, []byte(key), cluster.IfAbsent(), cluster.TTL(s.time)); err != nil {
				return err
			}
			time.Sleep(s.time - 200*time.Millisecond)
			_, err := x.on(p).patient.Get(ctx, key)
			return err
		})
	})(w, s)
}

// claimOrder claims that no Set in a cache was refused for a Delete that had returned before it began.
func claimOrder(s *story, cache string) {
	for _, key := range s.keysOf(cache) {
		records := s.log.On(cache + "/" + key)
		for _, set := range records {
			if !errors.Is(set.Err, calls.ErrOvertaken) {
				continue
			}
			overlaps := func(d harness.CallRecord) bool {
				return d.Kind == harness.CallDelete && d.Call <= set.Ret && (d.Pending || d.Ret >= set.Call)
			}
			s.since(set.Call).claim("a Set follows a finished Delete", rightTime, slices.ContainsFunc(records, overlaps),
				"%s refuses %s:\n%s", key, set.Value, s.log.Tail(cache+"/"+key, set.Ret, 12))
		}
	}
}
