package lock

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

// reports is a job that takes some time, and notes the periods that it has finished.
type reports struct {
	s             *harness.Simulation
	period, takes time.Duration
	begun         chan *harness.SimNode // has the node of the first run that nobody has looked at

	mu       sync.Mutex // guards what follows
	running  int
	finished []time.Time
	causes   []error // of the runs that were cut short
}

func newReports(s *harness.Simulation, period, takes time.Duration) *reports {
	s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 } // the default
	nodes := s.Cluster(3)
	time.Sleep(time.Until(time.Now().Truncate(period).Add(period)))
	r := &reports{s: s, period: period, takes: takes, begun: make(chan *harness.SimNode, 1)}
	for _, n := range nodes {
		r.scheduleOn(n)
	}
	return r
}

func (r *reports) scheduleOn(n *harness.SimNode) {
	err := open(r.s.T, n.Node, 0).Every(context.Background(), "report", r.period, func(ctx context.Context, start time.Time) error {
		r.mu.Lock()
		if r.running++; r.running > 1 {
			r.s.Errorf("two runs overlap")
		}
		r.mu.Unlock()
		select {
		case r.begun <- n:
		default:
		}
		select {
		case <-ctx.Done():
		case <-time.After(r.takes):
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.running--
		if ctx.Err() != nil {
			r.causes = append(r.causes, context.Cause(ctx))
			return ctx.Err()
		}
		r.finished = append(r.finished, start)
		return nil
	})
	if err != nil {
		r.s.T.Fatal(err)
	}
}

// wantEach waits for the end of so many periods, and checks that each was finished once.
func (r *reports) wantEach(first time.Time, periods int) {
	r.s.T.Helper()
	time.Sleep(time.Until(first.Add(time.Duration(periods)*r.period - time.Millisecond)))
	var want []time.Time
	for i := range periods {
		want = append(want, first.Add(time.Duration(i)*r.period))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.EqualFunc(r.finished, want, time.Time.Equal) {
		r.s.Errorf("the job has finished for\n%v, want\n%v", r.finished, want)
	}
}

func TestSimJobOutlastsADeploy(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		r := newReports(s, 10*time.Second, time.Second)
		first := time.Now().Truncate(r.period)
		s.Leave(<-r.begun) // the lock is released, so the others need not wait for its TTL
		for _, old := range s.All() {
			r.scheduleOn(s.Join("after-" + old.Name()))
			s.Leave(old)
		}
		r.wantEach(first, 3)
	})
}

func TestFailedJobIsLoggedAndRepeated(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNodes(t, 1, nil)[0]
		l := open(t, n, 0)
		var logged strings.Builder
		l.log = slog.New(slog.NewTextHandler(&logged, nil))
		begin := time.Now()
		var attempts []time.Duration
		err := l.Every(t.Context(), "report", time.Hour, func(context.Context, time.Time) error {
			attempts = append(attempts, time.Since(begin))
			switch len(attempts) {
			case 1:
				return errors.New("the mail server is down")
			case 2:
				panic("secret")
			}
			return nil
		})
		time.Sleep(time.Minute)
		if err := errors.Join(err, n.Leave(t.Context())); err != nil {
			t.Fatal(err)
		}
		if len(attempts) != 3 || attempts[2] < time.Second || attempts[2] > 5*time.Second {
			t.Errorf("the job has run after %v", attempts)
		}
		if text := logged.String(); !strings.Contains(text, "mail server") || !strings.Contains(text, "panicked") || strings.Contains(text, "secret") {
			t.Errorf("the log has %s", text)
		}

		nothing := func(context.Context, time.Time) error { return nil }
		for want, err := range map[string]error{
			"period is 60ns":          l.Every(t.Context(), "a", 60, nothing),
			"name has 0 bytes":        l.Every(t.Context(), "", time.Hour, nothing),
			"needs a function":        l.Every(t.Context(), "a", time.Hour, nil),
			cluster.ErrClosed.Error(): l.Every(t.Context(), "a", time.Hour, nothing),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Every returns %v; want %q", err, want)
			}
		}
	})
}

// The job returns nil although Leave has ended its context. That counts.
func TestSimJobThatFinishesDuringLeaveIsDone(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		runs := make(chan *harness.SimNode, 3)
		for _, n := range s.Cluster(3) {
			err := open(s.T, n.Node, 0).Every(context.Background(), "report", time.Hour, func(ctx context.Context, _ time.Time) error {
				runs <- n
				<-ctx.Done()
				time.Sleep(time.Second)
				return nil
			})
			if err != nil {
				s.T.Fatal(err)
			}
		}
		s.Leave(<-runs)
		time.Sleep(2 * defaultTTL)
		if len(runs) > 0 {
			s.Errorf("the job has run again")
		}
	})
}

func TestJobIsScheduledOnceAndWarnsIfItHangs(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		l := open(t, harness.StartNodes(t, 1, nil)[0], 0)
		var logged harness.NodeLog
		l.log = slog.New(slog.NewTextHandler(&logged, nil))
		ctx, cancel := context.WithCancel(t.Context())
		hangs := func(ctx context.Context, _ time.Time) error {
			<-ctx.Done()
			return ctx.Err()
		}
		if err := l.Every(ctx, "report", time.Minute, hangs); err != nil {
			t.Fatal(err)
		}
		if err := l.Every(ctx, "report", time.Hour, hangs); err == nil {
			t.Error("a second job has got the same name")
		}
		time.Sleep(2 * time.Minute)
		if got := logged.Count("longer than its period"); got != 1 {
			t.Errorf("%d warnings, want 1", got)
		}
		cancel()
		if err := l.Every(ctx, "other", time.Hour, hangs); !errors.Is(err, context.Canceled) {
			t.Errorf("with an ended context, the error is %v", err)
		}
	})
}
