//go:build long && unix

package defaults

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/scsstore"
	"github.com/peercache/peercache/tests/tools/harness"
)

type (
	orderLine struct {
		SKU   string
		Count int
		Cents int64
	}
	// order has about 400 bytes as JSON, and so has profile.
	order struct {
		ID              int64
		Customer, Email string
		Paid            bool
		Created         time.Time
		Coupon          *string
		Labels          []string
		Lines           []orderLine
		Note            string
	}
	profile struct {
		ID                int64
		Name, Email, Text string
		Created           time.Time
	}
)

// BenchmarkHit reads 1,000 values of 400 bytes in turn, on one node. Its CPU time includes the garbage collector.
func BenchmarkHit(b *testing.B) {
	n := harness.StartNode(b, "solo", nil, nil)
	coupon, created := "SPRING", time.Unix(1_700_000_000, 0).UTC()
	withPointers := order{
		ID: 1234567, Customer: "Ada Lovelace", Email: "ada@example.com", Paid: true, Created: created, Coupon: &coupon,
		Labels: []string{"gift", "express", "returning"}, Note: strings.Repeat("x", 75),
		Lines: []orderLine{{"tea-green-100", 2, 1290}, {"cup-white", 4, 3960}, {"kettle-steel", 1, 4990}},
	}
	measureCache(b, n, "pointers", cluster.Options[order]{}, withPointers)
	measureCache(b, n, "pointers with AllFields", cluster.Options[order]{Codec: cluster.AllFields[order]()}, withPointers)
	measureCache(b, n, "pointers shared by Clone", cluster.Options[order]{Clone: func(o order) order { return o }}, withPointers)
	measureCache(b, n, "no pointers", cluster.Options[profile]{}, profile{1234567, "Ada Lovelace", "ada@example.com", strings.Repeat("x", 295), created})
	measureCache(b, n, "bytes", cluster.Options[[]byte]{}, make([]byte, 400))

	store, err := scsstore.New(n, scsstore.Options{})
	if err != nil {
		b.Fatal(err)
	}
	measure(b, "scs session", func(token string) error { return store.Commit(token, make([]byte, 400), time.Now().Add(time.Hour)) }, func(token string) bool {
		_, found, _ := store.Find(token)
		return found
	})
}

func measureCache[V any](b *testing.B, n *cluster.Node, name string, o cluster.Options[V], v V) {
	ctx, c := context.Background(), harness.Open(b, n, name, o)
	measure(b, name, func(key string) error { return c.Set(ctx, key, v) }, func(key string) bool {
		_, err := c.Get(ctx, key)
		return err == nil
	})
}

func measure(b *testing.B, name string, set func(key string) error, get func(key string) (found bool)) {
	keys := make([]string, 1000)
	for i := range keys {
		keys[i] = fmt.Sprintf("%043d", i)
		if err := set(keys[i]); err != nil || !get(keys[i]) {
			b.Fatal("a value was not stored: ", err)
		}
	}
	b.Run(name, func(b *testing.B) {
		b.ReportAllocs()
		begun := cpuTime(b)
		for i := range b.N {
			if !get(keys[i%len(keys)]) {
				b.Fatal("a miss")
			}
		}
		b.ReportMetric(float64(cpuTime(b)-begun)/float64(b.N), "cpu-ns/op")
	})
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
