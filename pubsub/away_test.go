package pubsub_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/sim"
)

func TestPausedClientLearnsOfAMemberThatCameAndLeft(t *testing.T) {
	for pause := 1100 * time.Millisecond; pause <= 2*time.Second; pause += 300 * time.Millisecond {
		t.Run(fmt.Sprint(pause), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				bus(s.Cluster(2)[0])
				client := startClient(s, "c")
				sub := subscribe(t, client, "news")
				client.Freeze()
				end := time.Now().Add(pause)
				visitor := s.Join("visitor")
				publish(t, visitor, "news", "1", 0)
				s.Leave(visitor)
				if time.Now().After(end) {
					t.Fatal("the visit took longer than the pause")
				}
				time.Sleep(time.Until(end))
				client.Thaw()
				time.Sleep(time.Second)
				if got := drain(sub); len(got) == 0 || !slices.Contains(got, gap) && losses(sub) == 0 {
					t.Errorf("the subscriber has got %q, want a gap at once, and a loss", got)
				}
			})
		})
	}
}

func TestAbsentMemberLearnsOfAMemberThatCameAndLeft(t *testing.T) {
	for absence, goAway := range absences {
		t.Run(absence, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				nodes := s.Cluster(3)
				host, sub := s.Host(), subscribe(t, nodes[2], "news")
				publish(t, nodes[0], "news", "1", 1)
				publish(t, nodes[1], "news", "2", 1)
				comeBack := goAway(s, nodes[2])
				s.Drop(nodes[2])
				time.Sleep(8 * time.Second)
				visitor := s.JoinOn(host, "visitor")
				publish(t, visitor, "news", "3", 0)
				s.Leave(visitor)
				comeBack()
				s.Use(nodes[2])
				if losses(sub) == 0 {
					t.Error("the node reports no loss")
				}
			})
		})
	}
}

// losses counts the gaps that would close a Redis connection, after all have had the time to come.
func losses(sub *pubsub.Subscription) (count int) {
	time.Sleep(time.Minute)
	for _, text := range drain(sub) {
		if text == gap {
			count++
		}
	}
	return count
}

func TestEndOfAMemberIsALossOnlyForANodeThatWasAway(t *testing.T) {
	ends := map[string]func(*harness.Simulation, *harness.SimNode){
		"is killed":       func(s *harness.Simulation, n *harness.SimNode) { s.Crash(false, n) },
		"loses its power": func(s *harness.Simulation, n *harness.SimNode) { s.Crash(true, n) },
		"leaves":          (*harness.Simulation).Leave,
	}
	for end, run := range ends {
		for absence, goAway := range absences {
			t.Run(end+" while a node "+absence, func(t *testing.T) {
				simulate(t, func(t *testing.T, s *harness.Simulation) {
					nodes := s.Cluster(3)
					healthy, away := subscribe(t, nodes[1], "news"), subscribe(t, nodes[2], "news")
					publish(t, nodes[0], "news", "1", 2)
					comeBack := goAway(s, nodes[2])
					time.Sleep(cluster.DefaultPatience + time.Second) // before that, the healthy node alone would be a minority
					publish(t, nodes[0], "news", "2", 1)
					run(s, nodes[0])
					comeBack()
					if lost := losses(away); lost == 0 {
						t.Error("the node that was away reports no loss")
					}
					if lost := losses(healthy); lost > 0 {
						t.Errorf("the other node reports %d losses", lost)
					}
				})
			})
		}
	}
}

func TestCrashAfterAPauseIsNoLoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[1], "news")
		publish(t, nodes[0], "news", "1", 1)
		nodes[1].Freeze()
		time.Sleep(4 * time.Second)
		nodes[1].Thaw()
		time.Sleep(3 * time.Second)
		s.Crash(false, nodes[0])
		if lost := losses(sub); lost > 0 {
			t.Errorf("%d losses", lost)
		}
	})
}

func TestHangOfAnyLengthIsNoLossForTheOtherNode(t *testing.T) {
	for _, killed := range []bool{false, true} {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			nodes := s.Cluster(2)
			sub := subscribe(t, nodes[0], "news")
			publish(t, nodes[1], "news", "1", 1)
			nodes[1].Freeze()
			time.Sleep(3 * time.Second)
			expect(t, sub, "1", doubt)
			time.Sleep(3 * time.Minute)
			if killed {
				s.Kill(nodes[1])
				defer s.Cleanup(nodes[1])
			}
			nodes[1].Thaw()
			if lost := losses(sub); lost > 0 {
				t.Errorf("%d losses; killed: %v", lost, killed)
			}
		})
	}
}

func TestGoodbyeBeforeTheStartOfANodeIsNoLoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		bus(nodes[0])
		publish(t, nodes[1], "news", "1", 0)
		s.Leave(nodes[1])
		time.Sleep(10 * time.Second)
		joiner := s.Join("joiner")
		sub := subscribe(t, joiner, "news")
		time.Sleep(time.Second)
		joiner.Freeze()
		time.Sleep(6 * time.Second)
		joiner.Thaw()
		if lost := losses(sub); lost > 0 {
			t.Errorf("%d losses", lost)
		}
	})
}

func TestNodeNoticesThatItWasCutOff(t *testing.T) {
	for _, c := range []struct {
		name   string
		how    sim.Cut
		length time.Duration
		buses  int // of the two other members
		client bool
	}{
		{name: "by resets", how: sim.Refuse, length: time.Second, buses: 2},
		{name: "by a black hole", how: sim.BlackHole, length: 2500 * time.Millisecond, buses: 2},
		{name: "by resets, beside a member without a bus", how: sim.Refuse, length: time.Second, buses: 1},
		{name: "by a black hole, beside a member without a bus", how: sim.BlackHole, length: 8 * time.Second, buses: 1},
		{name: "as a client", how: sim.Refuse, length: 8 * time.Second, buses: 2, client: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				nodes := s.Cluster(3)
				away := nodes[2]
				if c.client {
					away = startClient(s, "c")
				}
				sub := subscribe(t, away, "news")
				for _, n := range nodes[:c.buses] {
					publish(t, n, "news", "1", 1)
				}
				time.AfterFunc(c.length, partition(s, away, c.how))
				time.Sleep(c.length - 700*time.Millisecond)
				send(t, nodes[0], "news", "2")
				s.Crash(false, nodes[0])
				time.Sleep(15 * time.Second)
				if got := drain(sub); !slices.Contains(got, gap) {
					t.Errorf("the subscriber has got %q, want a loss", got)
				}
			})
		})
	}
}

func TestShortPauseDuringAnotherMembersTroubleIsNoLoss(t *testing.T) {
	for _, c := range []struct {
		after   time.Duration
		crashes bool // otherwise it hangs for 15 s
	}{{time.Second, false}, {3 * time.Second, false}, {8 * time.Second, false}, {3 * time.Second, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *harness.Simulation) {
				nodes := s.Cluster(3)
				sub := subscribe(t, nodes[1], "news")
				publish(t, nodes[0], "news", "1", 1)
				if c.crashes {
					s.Crash(true, nodes[0])
				} else {
					// In a simulation, a frozen node still resets silent connections. A paused process cannot.
					time.AfterFunc(15*time.Second, cutOff(s, nodes[0]))
					nodes[0].Freeze()
					time.AfterFunc(15*time.Second, nodes[0].Thaw)
				}
				time.Sleep(c.after)
				nodes[1].Freeze()
				time.Sleep(1100 * time.Millisecond)
				nodes[1].Thaw()
				if lost := losses(sub); lost > 0 {
					t.Errorf("%d losses", lost)
				}
			})
		})
	}
}

func TestCrashOfOneMemberIsNoLossForAClient(t *testing.T) {
	for members := 1; members <= 2; members++ {
		simulate(t, func(t *testing.T, s *harness.Simulation) {
			nodes := s.Cluster(members)
			sub := subscribe(t, startClient(s, "c"), "news")
			publish(t, nodes[0], "news", "1", 1)
			s.Crash(false, nodes[0])
			if lost := losses(sub); lost > 0 {
				t.Errorf("%d losses with %d members", lost, members)
			}
		})
	}
}

func TestLeavingNodeCountsTheMessagesThatItDiscards(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(3)
		subscribe(t, nodes[1], "news")
		subscribe(t, nodes[2], "news")
		publisher := bus(nodes[0])
		publish(t, nodes[0], "news", "1", 2)
		cutOff(s, nodes[2])
		time.Sleep(8 * time.Second)
		send(t, nodes[0], "news", "2")
		s.Leave(nodes[0])
		if stats := publisher.Stats(); stats.Dropped != 1 {
			t.Errorf("%+v", stats)
		}
	})
}

// Each run of a node that crashes again and again is a member of its own, but only one node is missing.
func TestCrashLoopOfAnotherNodeIsNoLoss(t *testing.T) {
	simulate(t, func(t *testing.T, s *harness.Simulation) {
		nodes := s.Cluster(2)
		sub := subscribe(t, nodes[0], "news")
		crashing := nodes[1]
		for range 3 {
			send(t, crashing, "news", "up")
			time.Sleep(time.Second)
			s.Crash(false, crashing)
			time.Sleep(time.Second)
			crashing = s.Join(crashing.Name())
		}
		time.Sleep(time.Minute)
		if got := drain(sub); slices.Contains(got, gap) {
			t.Errorf("the subscriber has %q", got)
		}
	})
}
