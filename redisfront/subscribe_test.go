package redisfront

import (
	"crypto/tls"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/tests/tools/harness"
)

// hears expects the next frames.
func (c *client) hears(frames ...string) {
	c.t.Helper()
	for _, want := range frames {
		c.expect("the next frame", c.next(), want)
	}
}

func TestSubscribeInRESP2(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 2)
		a, b := clients[0], clients[1]
		a.send(encode("SET", "k", "v") + encode("SUBSCRIBE", "x", "y", "x") + encode("PSUBSCRIBE", "[xz]*"))
		a.hears("+OK", "[subscribe x :1]", "[subscribe y :2]", "[subscribe x :2]", "[psubscribe [xz]* :3]")
		b.pipe(`
			PUBLISH x 1          => :2
			PUBLISH none 2       => :0
			GET k                => v
			PUBLISH z ""         => :1
			PUBSUB CHANNELS      => [x y]
			PUBSUB CHANNELS [^x] => [y]
			PUBSUB NUMSUB y z    => [y :1 z :0]
			PUBSUB NUMPAT        => :1`)
		a.send(encode("PING")) // PUBSUB has waited for the node, so the messages are there
		a.hears("[message x 1]", "[pmessage [xz]* x 1]", "[pmessage [xz]* z ]", "[pong ]")
		if channels, patterns := a.front.dialInMemory().figure("pubsub_channels"), a.front.dialInMemory().figure("pubsub_patterns"); channels != 2 || patterns != 1 {
			t.Errorf("INFO has %d channels and %d patterns", channels, patterns)
		}
		a.pipe(`
			PING hello    => [pong hello]
			GET k         => -ERR Can't execute 'get': only (P|S)SUBSCRIBE …
			CLIENT ID     => -ERR Can't execute 'client|id': …
			UNSUBSCRIBE x => [unsubscribe x :2]
			PUNSUBSCRIBE  => [punsubscribe [xz]* :1]
			PUNSUBSCRIBE  => [punsubscribe nil :1]
			UNSUBSCRIBE   => [unsubscribe y :0]
			PING          => +PONG
			SUBSCRIBE x   => [subscribe x :1]
			RESET         => +RESET
			PUBLISH x 1   => :0
			SUBSCRIBE x   => [subscribe x :1]
			QUIT          => +OK`)
		a.hears("closed")
		await(t, "the subscription has ended", func() bool { return b.do("PUBSUB", "NUMSUB", "x") == "[x :0]" })
	})
}

func TestSubscriberInRESP3SendsAnyCommand(t *testing.T) {
	c := startOne(t, Options{}).dial()
	c.pipe("HELLO 3 => %[…] \n UNSUBSCRIBE => >[unsubscribe _ :0] \n SUBSCRIBE x => >[subscribe x :1] \n SET k v => +OK \n PING => +PONG")
	c.send(encode("PUBLISH", "x", "own") + encode("GET", "k"))
	c.hears(">[message x own]", ":1", "v")
	c.talk("MULTI => +OK \n PUBLISH x late => +QUEUED \n GET k => +QUEUED \n EXEC => [:1 v]")
	c.hears(">[message x late]")
}

func TestGoAndRedisClientsShareChannels(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 2)
		a, b := clients[0], clients[1]
		bus := pubsub.Open(b.front.node)
		subscription, err := bus.Subscribe(t.Context(), "up")
		if err != nil {
			t.Fatal(err)
		}
		a.talk("PUBLISH up question => :1 \n SUBSCRIBE down => [subscribe down :1]")
		for m, err := range subscription.Messages() {
			if subscription.Close(); err != nil || m.Payload != "question" {
				t.Errorf("Go has got %v, error %v", m, err)
			}
		}
		largest := strings.Repeat("\r\n\x00\xff", pubsub.MaxPayload/4)
		if n, err := bus.Publish(t.Context(), "down", largest); n != 1 || err != nil {
			t.Errorf("%d receivers, error %v", n, err)
		}
		a.hears("[message down " + largest + "]")
	})
}

func TestPublishInBlocksAndScripts(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 2)
		a, b := clients[0], clients[1]
		b.talk("SUBSCRIBE x => [subscribe x :1]")
		a.talk(`
			MULTI           => +OK
			PUBLISH x never => +QUEUED
			SUBSCRIBE x     => -UNSUPPORTED …inside MULTI
			EXEC            => -EXECABORT…
			MULTI           => +OK
			SET k v         => +QUEUED
			PUBLISH x 1     => +QUEUED
			PUBLISH x 2     => +QUEUED
			EXEC            => [+OK :1 :1]`)
		const script = "if KEYS[1] then redis.call('del', KEYS[1]) end return redis.call('publish', 'x', ARGV[1])"
		a.expect("a script without a key", a.do("EVAL", script, "0", "3"), ":1")
		a.expect("a script with a key", a.do("EVAL", script, "1", "k", "never"), "-UNSUPPORTED PUBLISH…")
		a.expect("a read-only script", a.do("EVAL_RO", script, "0", "never"), "-ERR Write commands…")
		a.expect("a loop", a.do("EVAL", "while true do redis.call('publish', 'none', '') end", "0"), "-STOPPED…")
		a.talk("GET k => v \n PUBLISH x 4 => :1")
		b.hears("[message x 1]", "[message x 2]", "[message x 3]", "[message x 4]")
	})
}

// The write is slow, because it runs a function of the test.
func TestPublishFollowsTheWritesBeforeIt(t *testing.T) {
	var f *front
	f = serve(t, startNodes(t, 1)[0], hooked(func(string) {
		if n := f.bus().Stats().Published; n > 0 {
			t.Errorf("%d messages have overtaken the write", n)
		}
	}))
	f.dialInMemory().pipe("MULTI => +OK \n SET p:k v => +QUEUED \n PUBLISH x 1 => +QUEUED \n EXEC => [+OK :0]")
}

func TestBadSubscriptions(t *testing.T) {
	long := strings.Repeat("n", pubsub.MaxName+1)
	f := startOne(t, Options{Password: "secret"})
	f.dial().pipe(`
		SUBSCRIBE x                          => -NOAUTH…
		PUBLISH x v                          => -NOAUTH…
		PUBSUB CHANNELS                      => -NOAUTH…
		AUTH secret                          => +OK
		SUBSCRIBE                            => -ERR wrong number…
		SUBSCRIBE x ` + long + `             => -TOOLARGE …1024…
		PSUBSCRIBE ` + long + `              => -TOOLARGE …1024…
		SUBSCRIBE x __keyevent@0__:expired   => -UNSUPPORTED …keyspace notifications…
		PSUBSCRIBE __key*__:*                => -UNSUPPORTED …keyspace notifications…
		PSUBSCRIBE __keyspace@*              => -UNSUPPORTED …keyspace notifications…
		PUBLISH x v                          => :0
		PUBLISH ` + long + ` v               => -TOOLARGE …1024…
		PUBLISH x ` + strings.Repeat("v", pubsub.MaxPayload+1) + ` => -TOOLARGE …1048576…
		PUBLISH x v                          => :0
		PUBLISH x                            => -ERR wrong number…
		PUBSUB CHANNELS a b                  => -ERR unknown subcommand or wrong number…
		PUBSUB SHARDCHANNELS a b             => -ERR unknown subcommand or wrong number…
		PUBSUB NUMSUB                        => []
		PSUBSCRIBE __keys                    => [psubscribe __keys :1]
		RESET                                => +RESET
		SUBSCRIBE x                          => -NOAUTH…`)

	c := startOne(t, Options{}).dial()
	c.send(encode("PUBLISH", "x", "v") + encode("PUBLISH", "x", "v") + "*1\r\n$x\r\n")
	c.hears(":0", ":0", "-ERR Protocol error…", "closed")
	if got := c.front.Stats().Commands; got != 3 {
		t.Errorf("%d commands are counted, want 3", got)
	}
}

func TestNamesHaveLimits(t *testing.T) {
	args := []string{"PSUBSCRIBE"}
	for i := range pubsub.MaxPatterns + 1 {
		args = append(args, fmt.Sprint("?", i))
	}
	c := startOne(t, Options{}).dial()
	c.expect("too many patterns", c.do(args...), "-TOOLARGE …4096…")
	c.talk("PUBSUB NUMPAT => :0")
	c = startOne(t, Options{MaxCommand: 64 << 10}).dial()
	c.expect("more than the buffers take", c.do(args[:2000]...), "-OOM…")
	c.talk("PING => +PONG")
}

// Subscriptions come and go while messages flow, and each frame must fit what was confirmed before it.
func TestMessagesStayBetweenTheirConfirmations(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		clients := dialVirtual(t, 2)
		a, b := clients[0], clients[1]
		done := make(chan struct{})
		var publisher sync.WaitGroup
		defer publisher.Wait()
		defer close(done)
		publisher.Go(func() {
			for n := 0; ; n += 2 {
				select {
				case <-done:
					return
				default:
					b.pipe(fmt.Sprintf("PUBLISH x %d => :… \n PUBLISH x %d => :…", n, n+1))
				}
			}
		})
		for range 30 {
			a.talk("SUBSCRIBE x => [subscribe x :1]")
			last := -1
			for count, frame := 0, a.next(); frame != "[unsubscribe x :0]"; frame = a.next() {
				var n int
				if _, err := fmt.Sscanf(frame, "[message x %d]", &n); err != nil || last >= 0 && n != last+1 {
					t.Fatalf("%s follows message %d", frame, last)
				}
				if last, count = n, count+1; count == 5 {
					a.send(encode("UNSUBSCRIBE"))
				}
			}
			a.talk("PING => +PONG")
		}
	})
}

func TestSubscriberMayBeIdleButMustRead(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		f := startVirtual(t, Options{ClientTimeout: time.Second})
		idle, stalled, publisher := f.dialInMemory(), f.dialInMemory(), f.dialInMemory()
		idle.talk("SUBSCRIBE x => [subscribe x :1]")
		stalled.talk("SUBSCRIBE y => [subscribe y :1]")
		publisher.talk("PUBLISH y unread => :1")
		await(t, "the client that does not read is closed", func() bool { return f.Stats().Errors["timeout"] == 1 })
		publisher.talk("PUBLISH x v => :1 \n PUBSUB CHANNELS => [x]")
		idle.hears("[message x v]")
	})
}

func TestSubscriberOverTLS(t *testing.T) {
	server, client := certificate(t)
	f := startOne(t, Options{TLS: server})
	subscriber, publisher := f.wrap(tls.Client(f.dial().Conn, client)), f.wrap(tls.Client(f.dial().Conn, client))
	subscriber.talk("SUBSCRIBE x => [subscribe x :1]")
	long := strings.Repeat("v", 100_000)
	publisher.talk("PUBLISH x " + long + " => :1")
	subscriber.send(encode("QUIT"))
	subscriber.hears("[message x "+long+"]", "+OK", "closed")
}
