//go:build long

package redisfront

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

// scanAll asks the clients in turn, and returns the sorted keys.
func scanAll(t *testing.T, clients []*client, options ...string) (keys []string, calls int) {
	t.Helper()
	for cursor := "0"; calls == 0 || cursor != "0"; calls++ {
		reply := clients[calls%len(clients)].do(append([]string{"SCAN", cursor}, options...)...)
		words := strings.Fields(strings.NewReplacer("[", " ", "]", " ").Replace(reply))
		if n, err := strconv.ParseUint(words[0], 10, 64); err != nil || n >= 1<<53 {
			t.Fatalf("the reply is %q", reply)
		}
		cursor, keys = words[0], append(keys, words[1:]...)
	}
	slices.Sort(keys)
	return keys, calls
}

func TestScanCoversAllCachesOfADatabase(t *testing.T) {
	texts := []string{"a:b:*=ab", "a:*=a"}
	for i := range 29 { // so that the last cache has the highest cursors
		texts = append(texts, fmt.Sprintf("empty%d:*=e%d", i, i))
	}
	a, b := startTwo(t, patterns(t, texts...))
	var all []string
	for _, prefix := range []string{"a:", "a:b:", "plain"} {
		for i := range 30 {
			all = append(all, fmt.Sprint(prefix, i))
			a.do("SET", all[len(all)-1], "v")
		}
	}
	if err := a.front.cache("a").Set(t.Context(), "b:hidden", nil); err != nil {
		t.Fatal(err)
	}
	slices.Sort(all)
	if got, calls := scanAll(t, []*client{a, b}, "COUNT", "5"); !slices.Equal(got, all) || calls < len(all)/5 {
		t.Errorf("%d calls list %q", calls, got)
	}
	for _, prefix := range []string{"a", "a:", "a:1", "a:b", "a:b:", "a:b:2", "pl", "none"} {
		want := slices.DeleteFunc(slices.Clone(all), func(key string) bool { return !strings.HasPrefix(key, prefix) })
		if got, calls := scanAll(t, []*client{b}, "MATCH", prefix+"*"); !slices.Equal(got, want) || calls > 3 {
			t.Errorf("MATCH %s*: %d calls list %q", prefix, calls, got)
		}
	}
	b.talk(`
		DBSIZE       => :91
		KEYS *b:29   => [a:b:29]
		KEYS ""      => []
		HSET a:h f v => :1`)
	if got, _ := scanAll(t, []*client{a}, "TYPE", "HASH"); !slices.Equal(got, []string{"a:h"}) {
		t.Errorf("the hashes are %q", got)
	}
}

func TestDBSizeCountsLiveKeysWithoutListingThem(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		const count = 30_000 // more than CountKeys examines on a node
		clients := dialVirtual(t, 3)
		for thousand := range count / 1000 {
			command := []string{"MSET"}
			for i := range 1000 {
				command = append(command, fmt.Sprint(thousand, ":", i), "v")
			}
			clients[0].expect("MSET", clients[0].do(command...), "+OK")
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		clients[1].talk(fmt.Sprint("DBSIZE => :", count))
		runtime.ReadMemStats(&after)
		if perKey := (after.TotalAlloc - before.TotalAlloc) / count; perKey > 50 {
			t.Errorf("DBSIZE allocates %d bytes for each key", perKey)
		}
		var expire strings.Builder
		for i := range count / 5 { // so that nearly all slots have a key that ends
			fmt.Fprintf(&expire, "PEXPIRE %d:%d 100 => :1\n", i%(count/1000), i/(count/1000))
		}
		clients[0].pipe(expire.String())
		time.Sleep(101 * time.Millisecond)
		for _, c := range clients {
			c.talk(fmt.Sprint("DBSIZE => :", count-count/5))
		}
	})
}
