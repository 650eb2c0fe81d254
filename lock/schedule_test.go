//go:build long

package lock

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	_ "time/tzdata" // so the tests do not depend on the machine

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func zoneOf(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// These zones change their clocks at midnight, by half an hour, by two hours, or by a whole day.
func TestDailyRunsOnceOnEachDay(t *testing.T) {
	for name, year := range map[string]int{
		"UTC": 2027, "Europe/Berlin": 2040, "America/New_York": 2027, "America/Santiago": 2022, "America/Havana": 2022, "America/Nuuk": 2024,
		"America/St_Johns": 2010, "Australia/Lord_Howe": 2027, "Antarctica/Troll": 2027, "Asia/Kathmandu": 1985, "Africa/Casablanca": 2022,
		"Pacific/Apia": 2011, "Pacific/Kiritimati": 2027, "Pacific/Kwajalein": 1969,
	} {
		zone := zoneOf(t, name)
		from := time.Date(year, time.January, 1, 0, 0, 0, 0, zone)
		var days []string
		firstShown := make(map[string]time.Time) // by what the clock shows
		for at := from; at.Sub(from) < 370*24*time.Hour; at = at.Add(15 * time.Minute) {
			if shown := at.Format(time.DateTime); firstShown[shown].IsZero() {
				firstShown[shown] = at
			}
			days = append(days, at.Format(time.DateOnly))
		}
		slices.Sort(days)
		days = slices.Compact(days)[:368]
		for minutes := 0; minutes < 24*60; minutes += 30 {
			d := Daily{minutes / 60, minutes % 60, zone}
			at := from.Add(-time.Second)
			for _, day := range days {
				before := at
				at = d.Next(before.UTC())
				want, isShown := firstShown[day+time.Time{}.Add(time.Duration(minutes)*time.Minute).Format(" 15:04:05")]
				if at.Format(time.DateOnly) != day || isShown && !at.Equal(want) || !d.Next(at.Add(-1)).Equal(at) {
					t.Fatalf("%d:%02d in %s: %v follows %v, want %s", d.Hour, d.Minute, name, at, before, day)
				}
			}
		}
	}
}

type scheduleFunc func(time.Time) time.Time

func (f scheduleFunc) Next(t time.Time) time.Time { return f(t) }

// after is like "@every" of robfig/cron: its times depend on where it starts.
func after(d time.Duration) Schedule {
	return scheduleFunc(func(t time.Time) time.Time { return t.Add(d) })
}

func TestScheduleIsChecked(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		l := open(t, harness.StartNodes(t, 1, nil)[0], 0)
		for _, row := range []struct {
			schedule Schedule
			want     string
		}{
			{nil, "needs a schedule"},
			{Daily{Hour: 24}, "0:00 to 23:59"},
			{Daily{Minute: -1}, "0:00 to 23:59"},
			{&Daily{Minute: 60}, "does not advance"},
			{(*Daily)(nil), "does not advance"},
			{after(0), "does not advance"},
			{after(-time.Hour), "does not advance"},
		} {
			err := l.Schedule(t.Context(), "a", row.schedule, func(context.Context, time.Time) error { return nil })
			if err == nil || !strings.Contains(err.Error(), row.want) {
				t.Errorf("Schedule returns %v; want %q", err, row.want)
			}
		}
	})
}

func (x *trial) scheduleWith(schedule Schedule, n *harness.SimNode) {
	if err := open(x.s.T, n.Node, 0).Schedule(context.Background(), "report", schedule, x.jobOn(n)); err != nil {
		x.s.T.Fatal(err)
	}
}

// No replica lives for a whole period, and each starts at another time.
func TestSimScheduleCountsFromTheRecord(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 5, 20*time.Second, firstTakes(0))
		nodes := s.All()
		x.scheduleWith(after(x.period), nodes[0])
		for i, n := range nodes[1:] {
			x.sleepUntil(time.Duration(i+1) * 9 * time.Second)
			x.scheduleWith(after(x.period), n)
			s.Leave(nodes[i])
		}
		x.sleepUntil(41 * time.Second)
		x.wantFinished(1, 2)
		if began := x.all()[0].began; began > x.period+time.Second {
			s.Errorf("the first run begins after %v", began)
		}
	})
}

func TestSimScheduleThatEndsIsTrouble(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 1, 10*time.Second, firstTakes(0))
		x.scheduleWith(scheduleFunc(func(time.Time) time.Time { return x.first.Add(x.period) }), s.All()[0])
		x.wantStatus("")
		x.sleepUntil(5 * x.period)
		x.wantFinished(1)
		x.wantStatus("cannot be started")
	})
}

// The node stops before 0:01, and starts again after it.
func TestSimDataDirKeepsAJobThroughARestart(t *testing.T) {
	for name, wantRuns := range map[string]int32{"with": 1, "without": 0} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			if dir := s.T.TempDir(); name == "with" {
				s.Change = func(c *cluster.Config) { c.DataDir = dir }
			}
			var runs atomic.Int32
			for range 3 {
				n := s.Join("laptop")
				err := open(s.T, n.Node, 0).Schedule(context.Background(), "report", Daily{Minute: 1}, func(context.Context, time.Time) error {
					runs.Add(1)
					return nil
				})
				if err != nil {
					s.T.Fatal(err)
				}
				time.Sleep(time.Second)
				s.Leave(n)
				time.Sleep(5 * time.Minute)
			}
			if runs.Load() != wantRuns {
				s.Errorf("%s DataDir, the job has run %d times, want %d", name, runs.Load(), wantRuns)
			}
		})
	}
}

// The record of what is done expires after two periods, which is before the node starts again.
func TestSimScheduleCatchesUpAfterALongStop(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		dir := s.T.TempDir()
		s.Change = func(c *cluster.Config) { c.DataDir = dir }
		x := &trial{s: s, first: time.Now(), period: 10 * time.Second, work: firstTakes(0)}
		for _, start := range []time.Duration{0, 1001 * time.Second} {
			x.sleepUntil(start)
			n := s.Join("laptop")
			x.scheduleWith(periods(x.period), n)
			time.Sleep(15 * time.Second)
			s.Leave(n)
		}
		x.wantFinished(1, 100, 101)
	})
}

// The job has run by a clock that was a year ahead. That may hold it up only until its record has expired.
func TestSimJobGoesOnAfterTheClockIsSetBack(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n := s.Join("laptop")
		var runs atomic.Int32
		err := open(s.T, n.Node, 0).Every(context.Background(), "report", 10*time.Second, func(context.Context, time.Time) error {
			runs.Add(1)
			return nil
		})
		if err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		n.Host.JumpClock(-365 * 24 * time.Hour)
		time.Sleep(3 * time.Minute)
		before := runs.Load()
		time.Sleep(30 * time.Second)
		if got := runs.Load() - before; got != 3 {
			s.Errorf("the job has run %d times in three periods", got)
		}
	})
}

// A timer stands still during a suspension, which is the same to it as a jump of the only node's clock.
func TestSimDailyJobFollowsTheClock(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		n := s.Join("laptop")
		dues := make(chan time.Time, 2)
		err := open(s.T, n.Node, 0).Schedule(context.Background(), "report", Daily{Hour: 3}, func(_ context.Context, due time.Time) error {
			dues <- due
			return nil
		})
		if err != nil {
			s.T.Fatal(err)
		}
		time.Sleep(time.Second)
		harness.Drift(n.Host, n.Node, 8*time.Hour)
		time.Sleep(2 * time.Minute)
		if len(dues) != 1 || (<-dues).Hour() != 3 {
			s.Errorf("the job has not run once for 3:00")
		}
	})
}

// A replica that was paused must not overwrite the record of the run that has followed its own.
func TestStaleHolderLeavesTheRecord(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		l := open(t, harness.StartNodes(t, 1, nil)[0], 0)
		stale, next := &job{Locker: l, schedule: Daily{}}, &job{Locker: l, schedule: Daily{}}
		if err := stale.recordRun(t.Context(), lastRun{Running: true}); err != nil {
			t.Fatal(err)
		}
		_, _, err := next.read(t.Context())
		if err := errors.Join(err, next.recordRun(t.Context(), lastRun{Running: true, Takeovers: 1})); err != nil {
			t.Fatal(err)
		}
		if err := stale.recordRun(t.Context(), lastRun{}); !errors.Is(err, ErrLost) {
			t.Errorf("the stale write returns %v", err)
		}
	})
}
