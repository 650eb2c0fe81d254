package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// ledger knows what each of its keys may have. Unlike checkHistory, it accepts no miss of a confirmed value.
// The steps of calls_test.go use it too.
type ledger struct {
	apps[*ledgerApp]
	w *world

	mu       sync.Mutex // guards accounts, and their postings
	accounts [accounts][]*posting

	// Only the goroutine that plays the plan uses these.
	untouched     []entry
	cleared       bool
	killedAtLogin int // processes
}

type ledgerApp struct{ kept, cleared, tagged *cluster.Cache[[]byte] }

const accounts = 128

// A posting is a write. It has no end until somebody knows that it has taken effect.
type posting struct {
	harness.Span
	value   string        // "" for a deletion
	givenUp time.Duration // unless it is 0, the write has taken effect by then, or never does
}

func newLedger(w *world) workload {
	x := &ledger{w: w}
	for i := range x.accounts {
		x.accounts[i] = []*posting{{}}
	}
	return x
}

func (x *ledger) open(p *process) {
	o := cluster.Options[[]byte]{}
	a := &ledgerApp{cleared: harness.Patient(openBytes(p, "cleared", o), writeTimeout), tagged: harness.Patient(openBytes(p, "tagged", o), writeTimeout)}
	o.Reserve = x.w.Reserve() * 2 / 3
	if x.w.with("keep-deleted") {
		o.KeepDeleted = 10 * time.Minute
	}
	a.kept = harness.Patient(openBytes(p, "ledger", o), writeTimeout)
	x.put(p, a)
}

// Some callers only read, so that reads go on while writes wait.
func (x *ledger) callers() []caller {
	ctx := context.Background()
	return []caller{
		{8, time.Second, x.writeAndRead},
		{8, time.Second / 2, func(s *story) { s.failed("a Get", x.read(ctx, s, s.pick(), s.r.IntN(accounts))) }},
	}
}

func (x *ledger) writeAndRead(s *story) {
	ctx, account := context.Background(), s.r.IntN(accounts)
	if s.failed("a write", x.write(ctx, s, s.pick(), account)) {
		return
	}
	s.readBack(s.witnesses(), func(s *story, p *process) { s.failed("a Get", x.read(ctx, s, p, account)) })
}

func (x *ledger) write(ctx context.Context, s *story, p *process, account int) error {
	if s.oneIn(3) {
		return x.post(ctx, s, p, account, "")
	}
	return x.post(ctx, s, p, account, s.log.Next())
}

func (x *ledger) post(ctx context.Context, s *story, p *process, account int, value string, o ...cluster.SetOption) (err error) {
	post := &posting{Span: harness.Span{From: s.now(), To: harness.ForEver}, value: value}
	x.mu.Lock()
	x.accounts[account] = append(x.accounts[account], post)
	x.mu.Unlock()
	if post.value == "" {
		err = x.on(p).kept.Delete(ctx, fmt.Sprint(account))
	} else {
		err = x.set(ctx, p, fmt.Sprint(account), []byte(post.value), o...)
	}
	if err == nil && s.stateOf(p) != killed {
		x.mu.Lock()
		defer x.mu.Unlock()
		post.To = min(post.To, s.now())
	}
	return err
}

// set also replaces a deletion that KeepDeleted keeps.
func (x *ledger) set(ctx context.Context, p *process, key string, value []byte, o ...cluster.SetOption) error {
	c := x.on(p).kept
	if !x.w.with("keep-deleted") {
		return c.Set(ctx, key, value, o...)
	}
	var err error
	for range 10 { // another caller may write in between
		item, readErr := c.Read(ctx, key) // a miss has a version too
		if readErr != nil && !cluster.IsMiss(readErr) {
			return readErr
		}
		err = c.SetIf(ctx, key, value, item.Version, o...)
		if !errors.Is(err, cluster.ErrChanged) {
			break
		}
	}
	return err
}

// giveUp is for the only writer of an account, after a write.
func (x *ledger) giveUp(account int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	list := x.accounts[account]
	list[len(list)-1].givenUp = x.w.now()
}

func (x *ledger) noteRemoved(list ...int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, account := range list {
		x.accounts[account] = append(x.accounts[account], &posting{Span: harness.Span{From: x.w.now(), To: x.w.now()}})
	}
}

// read judges an answer, and returns the error of a read that has none.
func (x *ledger) read(ctx context.Context, s *story, p *process, account int) error {
	begun := s.now()
	value, err := x.on(p).kept.Get(ctx, fmt.Sprint(account))
	if err != nil && !cluster.IsMiss(err) || s.stateOf(p) == killed {
		return err
	}
	got := harness.Text(value, err == nil)
	origin, newer := x.trace(account, got, begun)
	const wrong = "the key %d has %q, although %q was written %v"
	if got == "" {
		s.since(newer.From, p).claim(lost, intact|reserved, newer.From <= origin.To, wrong, account, got, newer.value, newer.Span)
	} else {
		s.since(origin.From, p).claim(lost, intact|reserved, true, "")
		s.since(origin.From, p).claim(stale, current, newer.From <= origin.To, wrong, account, got, newer.value, newer.Span)
	}
	if begun > x.w.healedAt {
		needs := merged
		if got == "" {
			needs |= kept | reserved
		}
		s.since(origin.From, p).claim(lastWins, needs, newer.From-clocksDiffer <= origin.To, wrong, account, got, newer.value, newer.Span)
	}
	return nil
}

// trace returns the last posting that explains what a read has got, and the last one that was over when it began.
func (x *ledger) trace(account int, got string, begun time.Duration) (origin, newest posting) {
	x.mu.Lock()
	defer x.mu.Unlock()
	origin.To = -1 // nobody has written it
	for _, post := range x.accounts[account] {
		if post.To < begun {
			newest = *post
		}
		end := cmp.Or(post.givenUp, post.To)
		if post.value != got || end < origin.To {
			continue
		}
		origin = *post
		origin.To = end
		if got != "" { // no later read may go back behind it
			post.To = min(post.To, x.w.now())
		}
	}
	return origin, newest
}

// readUntouched claims that the entries of the step fill are there.
func (x *ledger) readUntouched(s *story, p *process) error {
	_, err := x.missUntouched(s, p)
	return err
}

func (x *ledger) untouchedKeys() (keys []string) {
	for _, e := range x.untouched {
		keys = append(keys, e.key)
	}
	return keys
}

func (x *ledger) missUntouched(s *story, p *process) ([]string, error) {
	values, err := x.on(p).kept.GetMany(context.Background(), x.untouchedKeys())
	if err != nil {
		return nil, err
	}
	missing := claimPresent(s, lost, x.untouched, func(key string) bool { return string(values[key]) == key })
	if s.begun > x.w.healedAt {
		s.since(0).claim(lastWins, intact|reserved, missing == nil, "%v misses %d entries", p, len(missing))
	}
	return missing, nil
}

func (x *ledger) probe(p *process) error {
	if x.w.with("keep-deleted") { // after a loss, KeepDeleted refuses a plain Set
		return x.w.probeOwners(p, x.on(p).tagged)
	}
	return x.w.probeOwners(p, x.on(p).kept)
}

func (x *ledger) check(s *story) {
	for _, p := range s.running() {
		s := s.since(s.now(), p)
		s.failed("a Get", x.w.inParallel(accounts, func(s *story, i int) error { return x.read(context.Background(), s, p, i) }))
		s.failed("a GetMany", x.readUntouched(s, p))
		if !x.cleared {
			continue
		}
		for _, c := range []*cluster.Cache[[]byte]{x.on(p).cleared, x.on(p).tagged} {
			values, err := c.GetMany(context.Background(), rowKeys)
			s.failed("a GetMany", err)
			s.since(0).claim(lastWins, merged, len(values) == 0, "%v has %d values in the cache %s", p, len(values), c.Name())
		}
	}
}
