//go:build long

package ratelimit

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

func digestOf(key string) digest {
	sum := sha256.Sum256([]byte(key))
	return digest(sum[:])
}

// Keys share a bucket. Each is compared with a list of its calls that have passed.
func TestBucketKeepsBothBounds(t *testing.T) {
	const per = time.Minute
	for _, limit := range []int{1, 5, 16, 17, 100, 1000} {
		r := rand.New(rand.NewPCG(1, uint64(limit)))
		var bucket cluster.Entry[[]byte]
		var passed [8]history
		now, gap := time.Now(), pace(r, 4*limit, per)
		for range 20000 {
			now = now.Add(gap())
			if !bucket.Expires.After(now) {
				bucket = cluster.Entry[[]byte]{}
			}
			key := r.IntN(1 + r.IntN(len(passed)))
			d := demand{calls: min(r.IntN(4), limit), resets: r.IntN(1000) == 0, limit: limit, per: per}
			v, err := d.admitInBucket(&bucket, []byte{byte(key), 0, 0, 0}, now)
			if d.resets {
				passed[key] = nil
				continue
			}
			if v.allowed {
				passed[key] = append(passed[key], group{now.Add(per), d.calls})
			}
			most := limit - passed[key].since(now)
			least := limit - passed[key].since(now.Add(-per/burstsPerWindow)) - (d.fullGroup() - 1)
			if err != nil || v.remaining > most || v.remaining < least {
				t.Fatalf("%+v gets %+v, %v; want %d to %d remaining", d, v, err, least, most)
			}
		}
	}
}

func TestBurstTakesOneRecordUntilItEnds(t *testing.T) {
	var bucket cluster.Entry[[]byte]
	d, start := demand{calls: 1, limit: 100, per: time.Hour}, time.Now()
	call := func(mark string, after time.Duration) {
		if v, err := d.admitInBucket(&bucket, []byte(mark), start.Add(after)); !v.allowed {
			t.Fatal(v, err)
		}
	}
	for i := range 100 {
		call("ada.", time.Duration(i+1)*time.Millisecond)
	}
	if len(bucket.Value) > 2*recordSize { // a burst may lie across a line of the grid
		t.Errorf("a burst takes %d bytes", len(bucket.Value))
	}
	call("bob.", 62*time.Minute)
	if len(bucket.Value) != recordSize {
		t.Errorf("after the burst's end, the bucket has %d bytes", len(bucket.Value))
	}
}

var scanned = flag.Int("addresses", 62500, "how many addresses reach the limiter; the node has the default memory for each million")

// One node holds all keys.
func TestManyAddressesFitIntoTheBudget(t *testing.T) {
	addresses := *scanned
	memory := int64(addresses) * cluster.DefaultMemory / 1_000_000
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNode(t, "a", nil, func(c *cluster.Config) { c.Memory = memory })
		l, before := open(t, n, Options{Limit: 20, Per: time.Hour}), harness.Heap()
		for i := range addresses {
			if passes(t, l, fmt.Sprint("address ", i), 1) != 1 {
				t.Fatalf("address %d is refused", i)
			}
		}
		grown := harness.Heap() - before
		t.Logf("%d addresses take %d kB of %d kB", addresses, grown>>10, memory>>10)
		if grown > memory/2 || failedWrites(n) > 0 {
			t.Errorf("the heap has grown by %d bytes, and %d writes have failed", grown, failedWrites(n))
		}
		for i := 0; i < addresses; i += 1000 {
			if passed := passes(t, l, fmt.Sprint("address ", i), 25); passed != 19 {
				t.Fatalf("address %d gets %d more calls", i, passed)
			}
		}
	})
}
