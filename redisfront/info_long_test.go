//go:build long

package redisfront

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// forgetCount saves a test the wait for a new count.
func (f *front) forgetCount() {
	f.census.mu.Lock()
	defer f.census.mu.Unlock()
	f.census.ended = time.Time{}
}

func TestInfoReusesACountForASecond(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		c := dialVirtual(t, 3)[0]
		c.talk("INFO keyspace => # Keyspace… \n SET k v => +OK")
		if keys := c.front.dialInMemory().figure("db0:keys"); keys != -1 {
			t.Errorf("a second INFO has counted again, and found %d keys", keys)
		}
		time.Sleep(time.Second)
		if keys := c.figure("db0:keys"); keys != 1 {
			t.Errorf("after a second INFO has %d keys", keys)
		}
	})
}

func TestInfoCountsExpiredAndEvictedKeys(t *testing.T) {
	harness.Virtual(t, testInfoCountsExpiredAndEvictedKeys)
}

func testInfoCountsExpiredAndEvictedKeys(t *harness.Bubble) {
	c := startVirtual(t, Options{}, func(c *cluster.Config) { c.Memory, c.MaxValue = 1<<20, 4<<10 }).dialInMemory()
	c.talk("SET brief v PX 100 => +OK")
	await(t, "the key has expired", func() bool {
		c.front.forgetCount()
		return c.figure("db0:keys") == -1
	})
	const written = 1000
	for i := range written {
		c.expect("SET", c.do("SET", fmt.Sprint(i), strings.Repeat("v", 3000)), "+OK")
	}
	c.front.forgetCount()
	if keys, evicted := c.figure("db0:keys"), c.figure("evicted_keys"); evicted <= 0 || keys+evicted != written || fmt.Sprint(":", keys) != c.do("DBSIZE") {
		t.Errorf("of %d keys, %d are left and %d are evicted", written, keys, evicted)
	}
	if expired := c.figure("expired_keys"); expired != 1 {
		t.Errorf("%d keys have expired, want 1", expired)
	}
}

func startClient(t *testing.T, member *cluster.Node) *cluster.Node {
	t.Helper()
	node, err := cluster.Start(t.Context(), cluster.Config{Client: true, Join: []string{member.GossipAddr()}, RequestTimeout: generous / 4})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	return node
}

func TestInfoLeavesOutWhatIsUnknown(t *testing.T) {
	member := startNodes(t, 1)[0]
	f := serve(t, startClient(t, member), Options{})
	f.census.wait = generous
	c := f.dial()
	if c.talk("SET k v => +OK"); c.figure("db0:keys") != 1 || c.figure("evicted_keys") != -1 || c.figure("expired_keys") != -1 {
		t.Errorf("a client of the cluster says:\n%s", c.do("INFO"))
	}
	if err := f.node.Close(); err != nil { // now it fails at once
		t.Fatal(err)
	}
	f.forgetCount()
	if info := c.do("INFO"); strings.Contains(info, "Keyspace") || !strings.Contains(info, "loading:0") {
		t.Errorf("without a count INFO is:\n%s", info)
	}
}

func TestMemoryUsage(t *testing.T) {
	everyWay(t, patterns(t, "p:*=p"), fmt.Sprintf(`
		MSET key value p:key value       => +OK
		MEMORY USAGE key                 => :%d
		memory usage p:key SAMPLES 0     => :%[1]d
		MEMORY USAGE none                => nil
		MULTI                            => +OK
		APPEND key s                     => +QUEUED
		MEMORY USAGE key                 => +QUEUED
		EXEC                             => [:6 :%d]
		MEMORY USAGE key SAMPLES         => -ERR syntax error
		MEMORY USAGE key SAMPLES -1      => -ERR syntax error
		MEMORY USAGE key SAMPLES x       => -ERR value is not an integer…
		MEMORY USAGE key x 1             => -ERR syntax error
		MEMORY USAGE                     => -ERR wrong number of arguments for 'memory|usage' command
		MEMORY                           => -ERR wrong number of arguments for 'memory' command
		MEMORY STATS                     => -UNSUPPORTED unknown command 'memory stats'…
		MEMORY HELP                      => [+MEMORY USAGE…`, cache.Overhead+8, cache.Overhead+9))
}

func TestInfoCountsTheKeysOfTheCluster(t *testing.T) {
	var clients []*client
	for _, node := range startNodes(t, 3) {
		f := serve(t, node, patterns(t, "p:*=p", "*=all,db=2"))
		f.census.wait = generous
		clients = append(clients, f.dial())
	}
	a := clients[0]
	for i := range 50 {
		a.pipe(fmt.Sprintf("SELECT 0 => +OK \n SET k%d v => +OK \n SET p:%[1]d v EX 100000 => +OK \n SELECT 2 => +OK \n HSET h%[1]d f v => :1", i))
	}
	var asking sync.WaitGroup
	for _, c := range append(clients, a.front.dial(), a.front.dial()) {
		asking.Go(func() {
			c.expect("INFO", c.do("INFO", "keyspace"), "# Keyspace\r\ndb0:keys=100,expires=50,avg_ttl=…\r\ndb2:keys=50,expires=0,avg_ttl=0\r\n")
		})
	}
	asking.Wait()
	if mean := a.figure("db0:keys=100,expires=50,avg_ttl"); mean > 100_000_000 || mean < 99_000_000 {
		t.Errorf("the mean time to live is %d ms", mean)
	}
	a.talk("SELECT 0 => +OK \n FLUSHDB => +OK \n SELECT 2 => +OK \n DEL h1 => :1")
	clients[1].front.forgetCount()
	a.expect("after FLUSHDB", clients[1].do("INFO", "keyspace"), "# Keyspace\r\ndb2:keys=49,expires=0,avg_ttl=0\r\n")
}
