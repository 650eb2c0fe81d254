//go:build long

package membership

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// These stand in every key and value of the test below.
const (
	markedKey   = "Key7fQ2xV9"
	markedValue = "Value4hT8zB"
)

// unreadable is a value that fails to decode and to encode.
type unreadable struct {
	Mood string
	At   time.Time
}

func (m unreadable) MarshalText() ([]byte, error) { return nil, errors.New("cannot write " + m.Mood) }

// No error and no log line has a key, a value or the secret in it, whatever fails.
func TestSimErrorsAndLogsHideEntries(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		var all harness.NodeLog
		var errorCount atomic.Int64
		tell := func(err error) {
			if err != nil {
				errorCount.Add(1)
				fmt.Fprintf(&all, "%v %+v\n", err, err)
			}
		}
		s.Secret = harness.TestSecret
		s.Change = func(c *cluster.Config) {
			c.Logger = slog.New(slog.NewTextHandler(&all, &slog.HandlerOptions{Level: slog.LevelDebug}))
			c.MaxValue = 4 << 10
		}
		nodes := s.Cluster(3)
		ctx := context.Background()
		key := func(i int) string { return fmt.Sprintf("%d\"é\x01%s/%d", i, markedKey, i) }
		value := `{"At":"` + markedValue + `"}`
		load := func(ctx context.Context, key string) (string, error) {
			switch len(key) % 4 {
			case 0:
				panic("no " + key)
			case 1:
				<-ctx.Done()
				return "", ctx.Err()
			}
			return strings.Repeat(value, 1000), nil
		}
		fail := func() {
			var wg sync.WaitGroup
			for i, n := range nodes {
				plain, _ := harness.NewCache(nodes[(i+1)%len(nodes)].Node, fmt.Sprint("cache ", i), cluster.Options[string]{})
				typed, _ := harness.NewCache(n.Node, fmt.Sprint("cache ", i), cluster.Options[unreadable]{Codec: cluster.JSON[unreadable]()})
				loaded, _ := harness.NewCache(n.Node, "loaded", cluster.Options[string]{Load: load})
				keys := []string{}
				for i := range 8 {
					keys = append(keys, key(i)+strings.Repeat("x", i))
				}
				over, cancel := context.WithCancel(ctx)
				cancel()
				list := []error{
					plain.Set(ctx, keys[0], value),
					plain.Set(ctx, keys[1], strings.Repeat(value, 1000)),
					plain.Set(ctx, strings.Repeat(keys[1], 1000), value),
					plain.Set(ctx, keys[1], value, cluster.TTL(-1)),
					plain.Set(over, keys[1], value),
					typed.Set(ctx, keys[2], unreadable{Mood: markedValue}),
				}
				for _, k := range keys {
					_, err := typed.Get(ctx, k)
					list = append(list, err)
				}
				_, err := typed.GetMany(ctx, keys)
				list = append(list, err)
				for _, k := range keys {
					wg.Go(func() {
						_, err := loaded.Get(ctx, k)
						tell(err)
					})
				}
				_, err = loaded.GetMany(ctx, keys)
				list = append(list, err, plain.Delete(ctx, keys[3]), plain.Delete(ctx, keys...), plain.Clear(ctx), plain.Set(ctx, keys[0], value))
				for _, err := range list {
					tell(err)
				}
			}
			wg.Wait()
		}
		fail()
		s.Net.Split([]string{nodes[0].Host.Name()}, []string{nodes[1].Host.Name(), nodes[2].Host.Name()}, simnet.BlackHole)
		fail()
		time.Sleep(10 * time.Second)
		fail()
		s.Net.Heal()
		s.Agreed()
		_ = nodes[2].Close()
		fail()

		text := all.String()
		raw, _ := base64.StdEncoding.DecodeString(harness.TestSecret)
		for what, mark := range map[string]string{"key": markedKey, "value": markedValue, "secret": harness.TestSecret[8:20], "secret as bytes": string(raw[8:20])} {
			if found := testutil.FindMark(text, mark); found != nil {
				at := strings.Index(strings.ToLower(text), strings.ToLower(found[0]))
				t.Errorf("the %s is told as %q: …%s", what, found, text[max(0, at-300):min(len(text), at+100)])
			}
		}
		if lines := strings.Count(text, "level="); errorCount.Load() < 50 || lines < 50 {
			t.Errorf("only %d errors and %d lines", errorCount.Load(), lines)
		}
	})
}
