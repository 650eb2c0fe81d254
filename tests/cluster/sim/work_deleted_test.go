package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/tests/tools/harness"
)

// deleted uses caches with KeepDeleted.
type deleted struct {
	apps[*deletedApp]
	w *world
}

type deletedApp struct{ long, brief *cluster.Cache[[]byte] }

const (
	longKeep  = 20 * time.Second
	briefKeep = time.Second
	clearKeep = 5 * time.Second
	// After a member has gone or a tag's invalidation had no answer, versions run ahead of the clocks. A deletion is
	// kept that much longer.
	fenceMargin = 5 * time.Second
)

const refusesLate = "a late Set is refused"

func newDeleted(w *world) workload { return &deleted{w: w} }

func (x *deleted) open(p *process) {
	x.put(p, &deletedApp{
		long:  openBytes(p, "deleted", cluster.Options[[]byte]{KeepDeleted: longKeep}),
		brief: openBytes(p, "brief", cluster.Options[[]byte]{KeepDeleted: briefKeep}),
	})
}

func (x *deleted) callers() []caller {
	return []caller{{2, 100 * time.Millisecond, x.call}, {1, time.Second, x.outlast}, {2, time.Second, x.setLate}}
}

func (x *deleted) call(s *story) {
	c := s.logged(s.pick(), "deleted", harness.RequestTimeout)
	defer c.cancel()
	s.log.RandomCall(c.ctx, c.p.Name(), x.on(c.p).long, s.key(), s.id, s.r, c.end)
}

// setLate deletes a key, and sets it while KeepDeleted lasts.
func (x *deleted) setLate(s *story) {
	ctx, key := context.Background(), s.log.Next()
	if s.failed("a Delete", x.on(s.pick()).long.Delete(ctx, key)) {
		return
	}
	s.sleep(100*time.Millisecond, 5*time.Second)
	err := x.on(s.pick()).long.Set(ctx, key, []byte(key))
	isAnswer := err == nil || errors.Is(err, cluster.ErrDeleted)
	if isAnswer && s.now() < s.begun+longKeep-clocksDiffer {
		s.claim(refusesLate, intact|rightTime, err != nil, "that of %s succeeds", key)
	}
}

// outlast deletes a key, and sets it when KeepDeleted is over. That time comes from versions, which restarts must not
// push further and further ahead.
func (x *deleted) outlast(s *story) {
	ctx, key := context.Background(), s.log.Next()
	if s.failed("a Delete", x.on(s.pick()).brief.Delete(ctx, key)) {
		return
	}
	time.Sleep(briefKeep + fenceMargin + clocksDiffer)
	err := x.on(s.pick()).brief.Set(ctx, key, []byte(key))
	s.claim("KeepDeleted ends", current|rightTime|upgraded, !isCertainRefusal(err), "a Set is still refused: %v", err)
}

func isCertainRefusal(err error) bool {
	return errors.Is(err, cluster.ErrDeleted) && !errors.Is(err, cluster.ErrMaybeDeleted)
}

func (x *deleted) probe(p *process) error {
	return x.w.quickly("a Delete", func(ctx context.Context) error { return x.on(p).brief.Delete(ctx, "probe/"+p.Name()) })
}

func (x *deleted) check(s *story) {
	unused := openBytes(s.pick(), "logins", cluster.Options[[]byte]{KeepDeleted: protocol.MaxKeep})
	for i := range 20 {
		err := unused.Set(context.Background(), fmt.Sprint(i), []byte("new"))
		s.claim("no new key is refused", always, !isCertainRefusal(err), "%v", err)
		s.since(0).claim("no new key is refused", mostKept, !errors.Is(err, cluster.ErrMaybeDeleted), "%v", err)
	}
	for _, key := range s.keysOf("deleted") {
		records := s.log.On("deleted/" + key)
		for _, read := range records {
			if in, ok := revivedBefore(read, records); ok {
				wrong := fmt.Sprintf("%s has %s:\n%s", key, read.Value, s.log.Tail("deleted/"+key, read.Ret, 20))
				s.addClaim(claim{Span: in, what: refusesLate, needs: intact | rightTime, wrong: wrong})
			}
		}
	}
}

// revivedBefore reports whether a read has found the value of a plain Set that KeepDeleted should have refused, and
// returns the time of the calls concerned. Such a Set was not over when a deletion returned, or began soon after it.
func revivedBefore(read harness.CallRecord, records []harness.CallRecord) (harness.Span, bool) {
	at := slices.IndexFunc(records, func(d harness.CallRecord) bool { return d.Kind == harness.CallSet && d.Value == read.Value })
	if read.Kind != harness.CallGet || at < 0 || records[at].After != nil {
		return harness.Span{}, false
	}
	set := records[at]
	over := set.Ret
	if set.Pending { // the owner may not begin with it after its deadline
		over = set.Call + harness.RequestTimeout + harness.Slack
	}
	for _, d := range slices.Backward(records) {
		var keeps time.Duration
		switch {
		case d.Kind == harness.CallDelete, d.Kind == harness.CallInvalidate && d.Tags&set.Tags != 0:
			keeps = longKeep
		case d.Kind == harness.CallClear:
			keeps = clearKeep
		}
		if keeps > 0 && !d.Pending && d.Ret < read.Call && over < d.Call+keeps-clocksDiffer {
			return harness.Span{From: min(d.Call, set.Call), To: read.Ret}, true
		}
	}
	return harness.Span{}, false
}
