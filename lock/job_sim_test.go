//go:build long

package lock

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// jobRun is a call of a job.
type jobRun struct {
	node     *harness.SimNode
	period   int // counted from the first
	began    time.Duration
	finished bool
}

// trial is a job named "report" on a simulated cluster. Its first period begins at once.
type trial struct {
	s      *harness.Simulation
	first  time.Time
	period time.Duration
	work   func(context.Context, jobRun) error

	mu   sync.Mutex // guards runs
	runs []jobRun
}

// newTrial starts the nodes, and schedules nothing yet.
func newTrial(s *harness.Simulation, nodes int, period time.Duration, work func(context.Context, jobRun) error) *trial {
	s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 } // the default
	s.Cluster(nodes)
	if period <= time.Minute {
		time.Sleep(time.Until(time.Now().Truncate(period).Add(period)))
	}
	return &trial{s: s, first: time.Now().Truncate(period), period: period, work: work}
}

// firstTakes is work that takes some time in the first period, and none in the others.
func firstTakes(d time.Duration) func(context.Context, jobRun) error {
	return func(ctx context.Context, r jobRun) error {
		if r.period == 0 {
			tasks.Sleep(ctx, d)
		}
		return ctx.Err()
	}
}

func (x *trial) jobOn(n *harness.SimNode) func(context.Context, time.Time) error {
	return func(ctx context.Context, start time.Time) error {
		if time.Now().Before(start) {
			x.s.Errorf("%s runs the job %v early", n.Name(), time.Until(start))
		}
		r := jobRun{node: n, period: int(start.Sub(x.first) / x.period), began: time.Since(x.first)}
		x.mu.Lock()
		index := len(x.runs)
		x.runs = append(x.runs, r)
		x.mu.Unlock()
		err := x.work(ctx, r)
		x.mu.Lock()
		defer x.mu.Unlock()
		x.runs[index].finished = err == nil
		return err
	}
}

func (x *trial) scheduleOn(nodes ...*harness.SimNode) {
	for _, n := range nodes {
		health.Watch(n.Node)
		if err := open(x.s.T, n.Node, 0).Every(context.Background(), "report", x.period, x.jobOn(n)); err != nil {
			x.s.T.Fatal(err)
		}
	}
}

// scheduleReleasedOn runs the job as v0.14.0 does, until stop is called or the node ends.
func (x *trial) scheduleReleasedOn(n *harness.SimNode) (stop func()) {
	ctx, cancel := context.WithCancel(x.s.T.Context())
	j := &releasedJob{open(x.s.T, n.Node, 0), "report", x.period, x.jobOn(n)}
	var running sync.WaitGroup
	running.Go(func() { j.schedule(ctx) })
	x.s.T.Cleanup(running.Wait)
	return func() {
		cancel()
		running.Wait()
	}
}

func (x *trial) sleepUntil(sinceFirst time.Duration) { time.Sleep(time.Until(x.first.Add(sinceFirst))) }

func (x *trial) all() []jobRun {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.runs)
}

// runner returns the node of the latest run.
func (x *trial) runner() *harness.SimNode {
	runs := x.all()
	return runs[len(runs)-1].node
}

func (x *trial) finished() (periods []int) {
	for _, r := range x.all() {
		if r.finished {
			periods = append(periods, r.period)
		}
	}
	return periods
}

func (x *trial) wantFinished(periods ...int) {
	x.s.T.Helper()
	if got := x.finished(); !slices.Equal(got, periods) {
		x.s.Errorf("the job has finished for the periods %v, want %v", got, periods)
	}
}

// wantStatus checks that every node names the job with these words. Without words, none may name it.
func (x *trial) wantStatus(words string) {
	x.s.T.Helper()
	for _, n := range x.s.All() {
		var got string
		for _, c := range health.Watch(n.Node).Verdict(x.s.T.Context()).Conditions {
			if c.Name == "job_failing" && strings.Contains(c.Title, "report") {
				got = c.Evidence
			}
		}
		if !strings.Contains(got, words) || words == "" && got != "" || strings.Contains(got, "secret") {
			x.s.Errorf("%s says %q of the job, want %q", n.Name(), got, words)
		}
	}
}

var endings = map[string]func(*harness.Simulation, *harness.SimNode){
	"leave": (*harness.Simulation).Leave,
	"crash": func(s *harness.Simulation, n *harness.SimNode) { s.Crash(false, n) },
}

// The replicas that take over have started after the period has ended, so only the record can tell them of it.
func TestSimRunIsTakenOverAfterItsPeriod(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				x := newTrial(s, 3, time.Minute, firstTakes(70*time.Second))
				nodes := s.All()
				x.scheduleOn(nodes[0])
				x.sleepUntil(64 * time.Second)
				x.scheduleOn(nodes[1:]...)
				end(s, nodes[0])
				x.sleepUntil(190 * time.Second)
				x.wantFinished(0, 2, 3)
				x.wantStatus("")
			})
		})
	}
}

func TestSimRunIsGivenUpAfterThreeTakeovers(t *testing.T) {
	for name, end := range endings {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				x := newTrial(s, 3, 10*time.Second, firstTakes(time.Hour))
				x.scheduleOn(s.All()...)
				for i := range 4 {
					x.scheduleOn(s.Join(fmt.Sprint("new", i)))
					time.Sleep(20 * time.Second)
					end(s, x.runner())
				}
				time.Sleep(30 * time.Second)
				runs := x.all()
				if len(runs) < 5 || runs[3].period != 0 || runs[4].period == 0 || !runs[4].finished {
					s.Errorf("the runs are %v, want four of the first period, and then later ones", runs)
				}
				x.wantStatus("given up")
			})
		})
	}
}

// The Clear loses the lock and both records, as more crashes than there are backups may.
func TestSimRunOutlastsTheLossOfItsRecords(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
			x := newTrial(s, nodes, 10*time.Second, firstTakes(20*time.Second))
			x.scheduleOn(s.All()...)
			x.sleepUntil(12 * time.Second)
			if err := open(s.T, x.runner().Node, 0).c.Clear(s.T.Context()); err != nil {
				s.T.Fatal(err)
			}
			x.sleepUntil(45 * time.Second)
			x.wantFinished(0, 3, 4)
		})
	}
}

// In a rolling deploy, the replica that takes over is often the next to leave.
func TestSimDeployWithinThePeriodGivesNothingUp(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 6, 24*time.Hour, firstTakes(20*time.Second))
		x.scheduleOn(s.All()...)
		for range 5 {
			time.Sleep(time.Second)
			s.Leave(x.runner())
		}
		time.Sleep(30 * time.Second)
		x.wantFinished(0)
		x.wantStatus("")
	})
}

func TestSimJobIgnoresAClockThatJumpsAhead(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 3, 10*time.Second, firstTakes(0))
		x.scheduleOn(s.All()...)
		x.sleepUntil(5 * time.Second)
		s.All()[1].Host.JumpClock(2 * time.Hour)
		time.Sleep(20 * time.Second)
		s.All()[1].Host.JumpClock(-2 * time.Hour)
		x.sleepUntil(55 * time.Second)
		x.wantFinished(0, 1, 2, 3, 4, 5)
	})
}

// Each replica gets a try before any gets a second one, because the cause may be on some of them only.
func TestSimReplicasShareThePausesAfterFailures(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 6, 24*time.Hour, func(context.Context, jobRun) error { return errors.New("the mail server is down") })
		x.scheduleOn(s.All()...)
		time.Sleep(time.Minute)
		runs := x.all()
		if len(runs) != 6 {
			s.T.Fatalf("the job has run %d times in a minute, want 6", len(runs))
		}
		tried := map[*harness.SimNode]bool{runs[0].node: true}
		for i, r := range runs[1:] {
			if pause := (r.began - runs[i].began).Truncate(time.Second); pause != time.Second<<i || tried[r.node] {
				s.Errorf("run %d follows after %v on %s, which has tried before: %v", i+2, pause, r.node.Name(), tried[r.node])
			}
			tried[r.node] = true
		}
	})
}

func TestSimStatusNamesAJobInTrouble(t *testing.T) {
	const period = 5 * time.Second
	for _, row := range []struct {
		name, words string
		trouble     func(context.Context) error
	}{
		{"fails", "has failed", func(context.Context) error { return errors.New("secret") }},
		{"panics", "has failed", func(context.Context) error { panic("secret") }},
		{"hangs", "longer than its period", func(ctx context.Context) error {
			tasks.Sleep(ctx, 10*period)
			return nil
		}},
	} {
		t.Run(row.name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				x := newTrial(s, 3, period, func(ctx context.Context, r jobRun) error {
					if r.period >= 1 && r.period <= 10 {
						return row.trouble(ctx)
					}
					return nil
				})
				x.scheduleOn(s.All()...)
				x.sleepUntil(period - time.Second)
				x.wantStatus("")
				for i := 4; i <= 10; i++ {
					x.sleepUntil(time.Duration(i) * period)
					x.wantStatus(row.words)
				}
				x.sleepUntil(12 * period)
				x.wantStatus("")
			})
		})
	}
}

// Each replica in turn is upgraded, and then each is rolled back.
func TestSimJobRunsOnceBesideTheLastRelease(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		x := newTrial(s, 3, 10*time.Second, firstTakes(0))
		var stops []func()
		for _, n := range s.All() {
			stops = append(stops, x.scheduleReleasedOn(n))
		}
		x.sleepUntil(5 * time.Second)
		for i, n := range s.All() {
			stops[i]()
			ctx, cancel := context.WithCancel(s.T.Context())
			stops[i] = cancel
			if err := open(s.T, n.Node, 0).Every(ctx, "report", x.period, x.jobOn(n)); err != nil {
				s.T.Fatal(err)
			}
			time.Sleep(x.period)
		}
		for i, n := range s.All() {
			stops[i]()
			x.scheduleReleasedOn(n)
			time.Sleep(x.period)
		}
		x.wantFinished(0, 1, 2, 3, 4, 5, 6)
	})
}

func TestSimRunIsTakenOverBesideTheLastRelease(t *testing.T) {
	for name, scenario := range map[string]func(x *trial, a, b, c *harness.SimNode){
		"the release skips it": func(x *trial, a, b, c *harness.SimNode) {
			x.scheduleOn(a)
			x.sleepUntil(22 * time.Second)
			x.scheduleReleasedOn(b)
			x.s.Leave(a)
			harness.Eventually(x.s.T, "b has the lock first", func() bool { return len(x.finished()) == 1 })
			x.scheduleOn(c)
			x.sleepUntil(59 * time.Second)
			x.wantFinished(1, 0, 2)
		},
		"the release finishes it": func(x *trial, a, b, c *harness.SimNode) {
			x.scheduleOn(a)
			x.sleepUntil(time.Second)
			x.scheduleReleasedOn(b)
			x.s.Leave(a)
			x.scheduleOn(c)
			x.sleepUntil(59 * time.Second)
			x.wantFinished(0, 1, 2)
		},
		"the release has begun it": func(x *trial, a, b, _ *harness.SimNode) {
			stop := x.scheduleReleasedOn(a)
			x.sleepUntil(time.Second)
			x.scheduleOn(b)
			x.sleepUntil(22 * time.Second)
			stop()
			x.sleepUntil(59 * time.Second)
			x.wantFinished(0, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
				x := newTrial(s, 3, 20*time.Second, firstTakes(25*time.Second))
				nodes := s.All()
				scenario(x, nodes[0], nodes[1], nodes[2])
			})
		})
	}
}

// jobFaults each return at once. What is not final lasts longer than the TTL of a lock.
var jobFaults = []struct {
	name  string
	begin func(s *harness.Simulation, n *harness.SimNode)
}{
	{"leave", func(s *harness.Simulation, n *harness.SimNode) {
		s.Drop(n)
		s.Closing.Go(func() {
			_ = n.Leave(context.Background()) // the other fault may keep it from handing over
			_ = n.Close()
		})
	}},
	{"kill", (*harness.Simulation).Kill},
	{"power", func(s *harness.Simulation, n *harness.SimNode) { s.Crash(true, n) }},
	{"pause", func(_ *harness.Simulation, n *harness.SimNode) {
		n.Freeze()
		time.AfterFunc(20*time.Second, n.Thaw)
	}},
	{"partition", func(s *harness.Simulation, n *harness.SimNode) {
		s.Isolate(n)
		time.AfterFunc(20*time.Second, s.Net.Heal)
	}},
	{"clock", func(_ *harness.Simulation, n *harness.SimNode) {
		n.Host.JumpClock(2 * time.Hour)
		time.AfterFunc(20*time.Second, func() { n.Host.JumpClock(-2 * time.Hour) })
	}},
}

// The first fault hits the replica of a run that has outlasted its period. The second hits the replica
// that has taken over, or the owner of one of the job's keys. The seed chooses that, and the time between them.
// Only a long run has all pairs.
func TestSimNoBegunJobIsLostInPairsOfFaults(t *testing.T) {
	harness.EachSeed(t, 1, func(t *testing.T, seed uint64) {
		random := rand.New(rand.NewPCG(seed, 0))
		for i, first := range jobFaults {
			for k, second := range jobFaults {
				gap := []time.Duration{0, 0, time.Second, 5 * time.Second, 17 * time.Second}[random.IntN(5)]
				key := []string{"job:report", doneKey + "report", begunKey + "report"}[random.IntN(3)]
				if !slow.IsLong() && k != (i+int(seed))%len(jobFaults) {
					continue
				}
				t.Run(first.name+"+"+second.name, func(t *testing.T) {
					harness.Simulate(t, seed, simnet.LAN(), func(s *harness.Simulation) {
						x := newTrial(s, 5, 10*time.Second, firstTakes(20*time.Second))
						x.scheduleOn(s.All()...)
						x.sleepUntil(12 * time.Second)
						runner, victim := x.runner(), ownerOf(s, key)
						if victim == runner {
							others := slices.DeleteFunc(s.All(), func(n *harness.SimNode) bool { return n == runner })
							victim = others[seed%4]
						}
						first.begin(s, runner)
						time.Sleep(gap)
						if x.runner() != runner {
							victim = x.runner()
						}
						second.begin(s, victim)
						x.sleepUntil(115 * time.Second)
						finished := x.finished()
						for _, r := range x.all() {
							if !slices.Contains(finished, r.period) {
								s.Errorf("after %v and with %s, period %d was begun and not finished", gap, key, r.period)
							}
						}
						if !slices.Contains(finished, 11) {
							s.Errorf("after %v and with %s, the job does not go on: %v", gap, key, finished)
						}
					})
				})
			}
		}
	})
}
