//go:build long

package lock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/internal/symptoms"
	"github.com/peercache/peercache/tests/tools/harness"
)

// payday is a job whose schedule changes. Each call of start stands for a replica, with a Locker of its own.
// The clock jumps, so that days cost no heartbeats. Times are written as "2 3:00", with the day in UTC.
type payday struct {
	s *harness.Simulation
	n *harness.SimNode

	mu   sync.Mutex // guards what follows
	work func(context.Context) error
	dues []string // of the runs that have finished
}

const dayAndTime = "2 15:04"

// at sets the clock forward, and lets the jobs notice.
func (p *payday) at(when string) {
	to, err := time.Parse("2006-01 "+dayAndTime, "2000-01 "+when)
	if err != nil {
		p.s.T.Fatal(err)
	}
	harness.Drift(p.n.Host, p.n.Node, to.Sub(open(p.s.T, p.n.Node, 0).now()))
	time.Sleep(time.Minute + time.Second)
}

func (p *payday) start(schedule Schedule) (stop func()) {
	ctx, cancel := context.WithCancel(p.s.T.Context())
	err := open(p.s.T, p.n.Node, 0).Schedule(ctx, "pay", schedule, func(ctx context.Context, due time.Time) error {
		p.mu.Lock()
		work := p.work
		p.mu.Unlock()
		if work != nil {
			return work(ctx)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.dues = append(p.dues, due.Format(dayAndTime))
		return nil
	})
	if err != nil {
		p.s.T.Fatal(err)
	}
	time.Sleep(time.Second)
	return func() {
		cancel()
		time.Sleep(time.Second)
	}
}

// setWork makes the runs that begin from now on do something else than finish. Nil undoes that.
func (p *payday) setWork(work func(context.Context) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.work = work
}

// want checks the runs that have finished since its last call.
func (p *payday) want(dues ...string) {
	p.s.T.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if !slices.Equal(p.dues, dues) {
		p.s.Errorf("the job has run for %q, want %q", p.dues, dues)
	}
	p.dues = nil
}

func playPayday(t *testing.T, name string, play func(*payday)) {
	t.Run(name, func(t *testing.T) {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) { play(&payday{s: s, n: s.Join("laptop")}) })
	})
}

// either has the times of two schedules.
func either(a, b Schedule) Schedule {
	return scheduleFunc(func(t time.Time) time.Time {
		return slices.MinFunc([]time.Time{a.Next(t), b.Next(t)}, time.Time.Compare)
	})
}

// The job has run for 3:00 on the first day, and its replica has stopped. The next one starts with another schedule.
func TestSimMovedJob(t *testing.T) {
	three, tenPast := Daily{Hour: 3}, Daily{Hour: 3, Minute: 10}
	for _, row := range []struct {
		name         string
		from, to     Schedule
		deploy       string
		atOnce, next string
	}{
		{"to a time that has passed", three, tenPast, "1 03:18", "", "2 03:10"},
		{"by many hours", three, Daily{Hour: 22}, "1 23:00", "", "2 22:00"},
		{"to a time to come", three, Daily{Hour: 15}, "1 12:00", "", "1 15:00"},
		{"to an earlier time", three, Daily{Hour: 2}, "1 12:00", "", "2 02:00"},
		{"to an earlier time that has passed", three, Daily{Hour: 2}, "2 02:30", "2 02:00", "3 02:00"},
		{"across midnight", three, Daily{Minute: 5, Zone: time.FixedZone("", -3*60*60)}, "1 03:18", "", "2 03:05"},
		{"just before its next time", three, tenPast, "2 03:05", "", "2 03:10"},
		{"as by cron", three, either(tenPast, tenPast), "1 03:18", "", "2 03:10"},
		{"earlier as by cron", three, either(Daily{Hour: 2}, Daily{Hour: 2}), "2 02:30", "2 02:00", "3 02:00"},
		{"to the west", three, Daily{Hour: 3, Zone: zoneOf(t, "America/New_York")}, "1 09:00", "", "2 08:00"},
		{"to the east", three, Daily{Hour: 3, Zone: zoneOf(t, "Asia/Tokyo")}, "1 19:00", "1 18:00", "2 18:00"},
		{"to twice a day", three, either(tenPast, Daily{Hour: 5}), "1 03:18", "", "1 05:00"},
		{"from periods", periods(3 * time.Hour), tenPast, "1 03:18", "", "2 03:10"},
		{"later while a run is missed", three, tenPast, "2 03:18", "2 03:10", "3 03:10"},
		{"earlier while a run is missed", three, Daily{Hour: 2}, "2 03:18", "2 02:00", "3 02:00"},
		{"not at all, with uneven periods", either(three, tenPast), either(three, tenPast), "1 03:18", "1 03:10", "2 03:00"},
	} {
		playPayday(t, row.name, func(p *payday) {
			stop := p.start(row.from)
			p.at("1 03:00")
			p.want("1 03:00")
			stop()
			p.at(row.deploy)
			p.start(row.to)
			if row.atOnce != "" {
				p.want(row.atOnce)
			}
			p.want()
			p.at(row.next)
			p.want(row.next)
		})
	}
}

func TestSimMovedJobInDeploys(t *testing.T) {
	three, tenPast := Daily{Hour: 3}, Daily{Hour: 3, Minute: 10}
	playPayday(t, "side by side, rolled back and moved again", func(p *payday) {
		stopOld := p.start(three)
		p.at("1 03:00")
		p.want("1 03:00")
		p.at("1 03:18")
		stopNew := p.start(tenPast)
		stopOld()
		stopOld = p.start(three)
		stopNew()
		p.at("1 03:30")
		p.start(Daily{Hour: 3, Minute: 20})
		stopOld()
		p.want()
		p.at("2 03:05") // a whole period after the last run
		p.start(Daily{Hour: 3, Minute: 20})
		p.want()
		p.at("2 03:20")
		p.want("2 03:20")
	})
	playPayday(t, "side by side at both times", func(p *payday) {
		p.start(three)
		p.start(tenPast)
		p.at("1 03:00")
		p.at("1 03:10")
		p.want("1 03:00", "1 03:10")
	})
	for name, work := range map[string]func(context.Context) error{
		"retry": func(context.Context) error { return errors.New("the bank is down") },
		"takeover": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		playPayday(t, "a "+name+" keeps its time", func(p *payday) {
			p.setWork(work)
			stop := p.start(three)
			p.at("1 03:00")
			p.at("1 03:18")
			l := open(p.s.T, p.n.Node, 0)
			writes := l.c.Stats().Writes
			stopNew := p.start(tenPast)
			stop()
			time.Sleep(time.Minute)
			if writes = l.c.Stats().Writes - writes; writes > 100 {
				p.s.Errorf("%d writes in a minute", writes)
			}
			p.setWork(nil)
			p.start(tenPast)
			stopNew()
			time.Sleep(5 * time.Minute)
			p.want("1 03:00")
			p.at("2 03:10")
			p.want("2 03:10")
		})
	}
	playPayday(t, "with the records of v0.15.0", func(p *payday) {
		const run = `{"due":"2000-01-01T03:00:00Z","running":false,"takeovers":0,"failures":0,"failed":"0001-01-01T00:00:00Z",` +
			`"succeeded":"2000-01-01T03:00:01Z","given_up":"0001-01-01T00:00:00Z"}`
		ctx, c := p.s.T.Context(), open(p.s.T, p.n.Node, 0).c
		done := time.Date(2000, time.January, 1, 3, 0, 0, 0, time.UTC)
		p.at("1 03:18")
		if err := errors.Join(c.Set(ctx, begunKey+"pay", run), c.Set(ctx, doneKey+"pay", strconv.FormatInt(done.UnixNano(), 10))); err != nil {
			p.s.T.Fatal(err)
		}
		p.start(tenPast)
		p.want()
		if got, err := c.Get(ctx, doneKey+"pay"); !parseDone(got).Equal(tenPast.Next(done)) {
			p.s.Errorf("the record is %q, %v, so a rollback would run the job for 3:10", got, err)
		}
	})
}

// The old run ignores its context for a while. A second change comes before it has returned.
func TestCanceledJobFreesItsName(t *testing.T) {
	for _, losesLock := range []bool{false, true} {
		t.Run(fmt.Sprint("loses its lock: ", losesLock), func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				n := harness.StartNodes(t, 1, nil)[0]
				l := open(t, n, 0)
				events := make(chan string, 10)
				schedule := func(minute int, takes time.Duration) (context.CancelFunc, error) {
					ctx, cancel := context.WithCancel(t.Context())
					return cancel, l.Schedule(ctx, "pay", Daily{Minute: minute}, func(_ context.Context, due time.Time) error {
						events <- fmt.Sprint(minute, " begins for ", due.Minute())
						tasks.Sleep(t.Context(), takes)
						events <- fmt.Sprint(minute, " ends")
						return nil
					})
				}
				cancel, err := schedule(1, 3*time.Minute)
				time.Sleep(90 * time.Second)
				for _, minute := range []int{2, 3} {
					cancel()
					if err == nil {
						cancel, err = schedule(minute, 0)
					}
				}
				defer cancel()
				if losesLock {
					err = errors.Join(err, l.c.Delete(t.Context(), "job:pay"))
				}
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(4 * time.Minute)
				if jobs := symptoms.Of(n).Report().Jobs; len(jobs) != 1 {
					t.Errorf("the status has %d jobs, want 1", len(jobs))
				}
				if _, err := schedule(4, 0); err == nil {
					t.Error("the end of the old job has freed the name of the new one")
				}
				var got []string
				for len(events) > 0 {
					got = append(got, <-events)
				}
				if want := []string{"1 begins for 1", "1 ends", "3 begins for 3", "3 ends"}; !slices.Equal(got, want) {
					t.Errorf("the runs are %q, want %q", got, want)
				}
			})
		})
	}
}
