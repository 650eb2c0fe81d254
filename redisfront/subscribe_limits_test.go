//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

const roundTrip = 6 * time.Millisecond

// withFronts runs f with a server on each of two simulated nodes of 64 MiB.
func withFronts(t *testing.T, change func(*cluster.Config), f func(s *harness.Simulation, a, b *front)) {
	harness.Simulate(t, 1, simnet.Link{Latency: roundTrip / 2}, func(s *harness.Simulation) {
		s.Change, s.Quiet = change, true
		nodes := s.Cluster(2)
		a, b := simulated(s, nodes[0]), simulated(s, nodes[1])
		defer a.Close()
		defer b.Close()
		a.dialInMemory().talk("PUBSUB NUMPAT => :0") // the nodes have their link
		f(s, a, b)
	})
}

func TestPipelineOfSubscriptionsSharesItsWaits(t *testing.T) {
	const names = 2000
	for name, lines := range map[string]func(i int) string{
		"channels": func(i int) string { return fmt.Sprintf("SUBSCRIBE user:%d => [subscribe user:%[1]d :%d]\n", i, i+1) },
		"patterns": func(i int) string {
			return fmt.Sprintf("PSUBSCRIBE user:%d:* => [psubscribe user:%[1]d:* :%d]\n", i, i+1)
		},
		"mixed": func(i int) string {
			return fmt.Sprintf(`
				PSUBSCRIBE u%d*   => [psubscribe u%[1]d* :%[2]d]
				SUBSCRIBE user:%[1]d => [subscribe user:%[1]d :%[3]d]
				PUNSUBSCRIBE      => [punsubscribe u%[1]d* :%[2]d]`, i, i+1, i+2)
		},
	} {
		withFronts(t, nil, func(s *harness.Simulation, a, b *front) {
			var script strings.Builder
			for i := range names {
				script.WriteString(lines(i))
			}
			subscriber, channel := a.dialInMemory(), fmt.Sprint("user:", names-1)
			if name == "patterns" {
				channel += ":cart"
			}
			began := time.Now()
			subscriber.pipe(script.String())
			took := time.Since(began)
			s.T.Logf("%s: %v", name, took)
			if took > 20*roundTrip {
				s.T.Errorf("%s: the pipeline took %v", name, took)
			}
			b.dialInMemory().talk("PUBLISH " + channel + " v => :1") // at the moment of the confirmation
			subscriber.hears("[…message …" + channel + " v]")
		})
	}
}

func TestPipelineOfSubscriptionsKeepsItsOrder(t *testing.T) {
	withFronts(t, nil, func(s *harness.Simulation, a, b *front) {
		c, local := a.dialInMemory(), a.dialInMemory()
		c.talk("HELLO 3 => %[…] \n SUBSCRIBE old => >[subscribe old :1]")
		c.send(encode("SUBSCRIBE", "new") + encode("UNSUBSCRIBE", "old") + encode("PUBSUB", "NUMSUB", "new", "old"))
		synctest.Wait() // the connection waits for the other node
		local.talk("PUBLISH new early => :1 \n PUBLISH old late => :0")
		c.hears(">[subscribe new :2]", ">[unsubscribe old :1]", "[new :1 old :0]", ">[message new early]")

		c.pipe(`
			SUBSCRIBE a                      => >[subscribe a :2]
			SUBSCRIBE                        => -ERR wrong number…
			SUBSCRIBE b                      => >[subscribe b :3]
			SUBSCRIBE __keyevent@0__:expired => -UNSUPPORTED…
			SUBSCRIBE c                      => >[subscribe c :4]
			SUBSCRIBE ` + strings.Repeat("n", pubsub.MaxName+1) + ` => -TOOLARGE…
			SUBSCRIBE d                      => >[subscribe d :5]
			MULTI                            => +OK
			SUBSCRIBE e                      => -UNSUPPORTED…
			DISCARD                          => +OK`)
		c.send(encode("SUBSCRIBE", "f") + "*1\r\n$x\r\n")
		c.hears(">[subscribe f :6]", "-ERR Protocol error…", "closed")
	})
}

func TestLongMessageFollowsMaxValue(t *testing.T) {
	const limit = 3 << 20
	withFronts(t, func(c *cluster.Config) { c.MaxValue = limit }, func(s *harness.Simulation, a, b *front) {
		subscriber, publisher := a.dialInMemory(), b.dialInMemory()
		subscriber.talk("SUBSCRIBE x => [subscribe x :1]")
		long := strings.Repeat("abc", limit/3)
		const count = pubsub.MaxBuffer/limit + 2
		for range count {
			publisher.expect("PUBLISH", publisher.do("PUBLISH", "x", long), ":1")
		}
		publisher.expect("PUBLISH", publisher.do("PUBLISH", "x", long+"!"), "-TOOLARGE …3145728…-max-value…")
		subscriber.send(encode("PING")) // while a part of the first message is written
		for range count {
			subscriber.hears("[message x " + long + "]")
		}
		subscriber.hears("[pong ]")
	})
}

// The messages of a subscriber that sends commands move from its subscription to its connection's queue.
func TestSubscribersThatDoNotReadShareOneLimit(t *testing.T) {
	const limit, subscribers = 32 << 20, 12
	payload := strings.Repeat("v", pubsub.MaxPayload)
	for _, pings := range []bool{false, true} {
		withFronts(t, nil, func(s *harness.Simulation, f, _ *front) {
			publisher, little := f.dialInMemory(), f.dialInMemory()
			little.talk("SUBSCRIBE little => [subscribe little :1]")
			publisher.expect("PUBLISH", publisher.do("PUBLISH", "little", payload), ":1")
			var stuck []*client
			for i := range subscribers {
				stuck = append(stuck, f.dialInMemory())
				stuck[i].talk(fmt.Sprintf("SUBSCRIBE %d => [subscribe %[1]d :1]", i))
			}
			before := harness.Heap()
			for i := range 5 * subscribers {
				publisher.expect("PUBLISH", publisher.do("PUBLISH", fmt.Sprint(i%subscribers), payload), ":…")
				if pings {
					_, _ = stuck[i%subscribers].Write([]byte(encode("PING"))) // it may be closed
				}
				synctest.Wait()
			}
			kept, shown := harness.Heap()-before, publisher.figure("peercache_pubsub_buffered_bytes")
			if kept > limit+4<<20 || shown > limit || int64(shown) < kept-4<<20 {
				s.T.Errorf("pings %v: the subscribers keep %d bytes, and INFO shows %d", pings, kept, shown)
			}
			if closed := f.Stats().Closed["fell_behind"]; closed < 4 || closed > 7 {
				s.T.Errorf("pings %v: %d subscribers were closed", pings, closed)
			}
			little.hears("[message little " + payload + "]")
			for _, c := range stuck {
				_ = c.Close()
			}
			synctest.Wait()
			if left := publisher.figure("peercache_pubsub_buffered_bytes"); left != 0 {
				s.T.Errorf("pings %v: %d bytes are left", pings, left)
			}
		})
	}
}

func TestBroadcastIsNotCopiedForEachSubscriber(t *testing.T) {
	payload := strings.Repeat("v", pubsub.MaxPayload)
	withFronts(t, nil, func(s *harness.Simulation, f, _ *front) {
		var subscribers []*client
		for i := range 50 {
			subscribers = append(subscribers, f.dialInMemory())
			subscribers[i].talk("SUBSCRIBE x => [subscribe x :1]")
		}
		publisher, before := f.dialInMemory(), harness.Heap()
		publisher.expect("PUBLISH", publisher.do("PUBLISH", "x", payload), ":50")
		synctest.Wait()
		if kept := harness.Heap() - before; kept > 10<<20 {
			s.T.Errorf("one message takes %d bytes", kept)
		}
		for _, c := range subscribers {
			c.hears("[message x " + payload + "]")
		}
	})
}

func TestShardedChannels(t *testing.T) {
	withFronts(t, nil, func(s *harness.Simulation, a, b *front) {
		c, publisher := a.dialInMemory(), b.dialInMemory()
		c.talk(`
			SSUBSCRIBE x => [ssubscribe x :1]
			PING         => [pong ]
			SUBSCRIBE x  => [subscribe x :1]
			PSUBSCRIBE * => [psubscribe * :2]
			SSUBSCRIBE y => [ssubscribe y :2]`)
		publisher.pipe(`
			SPUBLISH x 1           => :1
			PUBLISH y 2            => :1
			SPUBLISH z 3           => :0
			PUBSUB SHARDCHANNELS   => [x y]
			PUBSUB CHANNELS        => [x]
			PUBSUB SHARDNUMSUB y z => [y :1 z :0]`)
		publisher.expect("a script", publisher.do("EVAL", "return redis.call('spublish', 'y', '4')", "0"), ":1")
		c.hears("[smessage x 1]", "[pmessage * y 2]", "[smessage y 4]")
		if got := a.dialInMemory().figure("pubsubshard_channels"); got != 2 {
			s.T.Errorf("INFO has %d sharded channels", got)
		}
		c.talk(`
			SUNSUBSCRIBE x   => [sunsubscribe x :1]
			UNSUBSCRIBE      => [unsubscribe x :1]
			RESET            => +RESET
			SPUBLISH y 5     => :0
			SUNSUBSCRIBE     => [sunsubscribe nil :0]
			HELLO 3          => %[…]
			SSUBSCRIBE x     => >[ssubscribe x :1]
			CLIENT INFO      => …flags=P db=0 sub=0 psub=0 ssub=1 …
			SPUBLISH x own   => >[smessage x own]`)
		c.hears(":1")
	})
}
