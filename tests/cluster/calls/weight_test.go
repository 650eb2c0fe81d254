//go:build long

package calls

import (
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// rates is state of the application. Its lock is elsewhere, so nothing shows that it is shared.
type rates struct{ ByName map[int]string }

var (
	ratesMu     sync.Mutex // guards sharedRates
	sharedRates = &rates{ByName: map[int]string{}}
)

type currency struct{ Rates *rates }

func (currency) MarshalText() ([]byte, error) { return []byte("EUR"), nil }

func (c *currency) UnmarshalText([]byte) error {
	c.Rates = sharedRates
	return nil
}

type price struct{ In []currency }

// plainJSON is a codec of the application.
type plainJSON[V any] struct{}

func (plainJSON[V]) Append(dst []byte, v V) ([]byte, error) {
	b, err := json.Marshal(v)
	return append(dst, b...), err
}

func (plainJSON[V]) Decode(b []byte) (v V, err error) {
	err = json.Unmarshal(b, &v)
	return v, err
}

// charged returns how many bytes the first Get of a value adds to a node's memory.
func charged[V any](t *harness.Bubble, n *cluster.Node, name string, o cluster.Options[V], v V) int64 {
	t.Helper()
	o.Clone = harness.Sharing[V]
	c := harness.OpenEach(t, []*cluster.Node{n}, name, o)[0]
	if err := c.Set(t.Context(), "k", v); err != nil {
		t.Fatal(err)
	}
	before := n.Stats().Store.DecodedBytes
	if _, err := c.Get(t.Context(), "k"); err != nil {
		t.Fatal(err)
	}
	return n.Stats().Store.DecodedBytes - before
}

// Go ends a process that ranges over a map while another goroutine writes it. A Get that reads the shared
// map also charges it, so the test fails even if the two do not meet.
func TestGetLeavesSharedMemoryAlone(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n := harness.StartNode(t, "solo", nil, nil)
		write := func() {
			for i := range 20_000 {
				ratesMu.Lock()
				sharedRates.ByName[i] = "rate"
				ratesMu.Unlock()
			}
		}
		write()
		var writer sync.WaitGroup
		defer writer.Wait()
		for name, o := range map[string]cluster.Options[price]{"an unmarshaler": {}, "a codec": {Codec: plainJSON[price]{}}} {
			writer.Go(write)
			if got := charged(t, n, name, o, price{make([]currency, 2)}); got <= 0 || got > 1000 {
				t.Errorf("with %s the decoded value is charged %d bytes", name, got)
			}
		}
	})
}

func TestDecodedValuesAreCharged(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		n, text := harness.StartNode(t, "solo", nil, nil), []string{strings.Repeat("x", 10_000)}
		weigh := func(factor int64) func([]string) int64 {
			return func(v []string) int64 { return factor * int64(len(v[0])) }
		}
		for name, c := range map[string]struct {
			o    cluster.Options[[]string]
			want int64
		}{
			"measured":           {want: 10_000},
			"estimated":          {cluster.Options[[]string]{Codec: plainJSON[[]string]{}}, 40_000},
			"weighed":            {cluster.Options[[]string]{Weigher: weigh(7)}, 70_000},
			"weighed with codec": {cluster.Options[[]string]{Weigher: weigh(2), Codec: plainJSON[[]string]{}}, 20_000},
			"not kept":           {cluster.Options[[]string]{Weigher: weigh(-1)}, 0},
			"beyond the budget":  {cluster.Options[[]string]{Weigher: weigh(1 << 48)}, 0},
		} {
			if got := charged(t, n, name, c.o, text); got < c.want || got > c.want*11/10 {
				t.Errorf("%s: charged %d bytes, want about %d", name, got, c.want)
			}
		}
	})
}

// countedJSON counts the values that it decodes.
type countedJSON struct {
	plainJSON[[]string]
	decoded *int
}

func (c countedJSON) Decode(b []byte) ([]string, error) {
	*c.decoded++
	return c.plainJSON.Decode(b)
}

func TestColdValuesStayDecodedIfTheyAreWeighed(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		const count, weight = 40, 1 << 20
		n, text := harness.StartNode(t, "solo", nil, nil), []string{strings.Repeat("x", weight/4)}
		for name, weigher := range map[string]func([]string) int64{"estimated": nil, "weighed": func([]string) int64 { return weight }} {
			decoded := 0
			o := cluster.Options[[]string]{Codec: countedJSON{decoded: &decoded}, Clone: harness.Sharing[[]string], Weigher: weigher}
			c := harness.OpenEach(t, []*cluster.Node{n}, name, o)[0]
			for i := range count {
				if err := c.Set(t.Context(), strconv.Itoa(i), text); err != nil {
					t.Fatal(err)
				}
			}
			filled := n.Stats().Store.Bytes
			for range 2 {
				for i := range count {
					if _, err := c.Get(t.Context(), strconv.Itoa(i)); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(10 * time.Second) // the values become cold
			}
			if stay := decoded == count; stay != (weigher != nil) {
				t.Errorf("%s: two reads of %d values have decoded %d", name, count, decoded)
			}
			if got := n.Stats().Store.Bytes; got != filled {
				t.Errorf("%s: reads have changed the bytes of the entries from %d to %d", name, filled, got)
			}
		}
	})
}

// An Edit gets its value from the owner's slot, as a read does that has waited for a write.
func TestReadAtTheOwnerSharesTheDecodedValue(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		decoded := 0
		o := cluster.Options[[]string]{Codec: countedJSON{decoded: &decoded}, Clone: harness.Sharing[[]string]}
		c := harness.OpenEach(t, []*cluster.Node{harness.StartNode(t, "solo", nil, nil)}, "shared", o)[0]
		if err := c.Set(t.Context(), "k", []string{"v"}); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			if err := c.Edit(t.Context(), "k", func(*cluster.Entry[[]string]) (bool, error) { return false, nil }); err != nil {
				t.Fatal(err)
			}
		}
		if decoded != 1 {
			t.Errorf("the value was decoded %d times", decoded)
		}
	})
}
