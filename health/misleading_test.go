//go:build long

package health_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tests/tools/harness"
)

func queryUnlessBad(_ context.Context, key string) (string, error) {
	if strings.HasPrefix(key, "bad") {
		return "", errors.New("the query has failed")
	}
	return key, nil
}

// readers are the ways to read through queryUnlessBad.
var readers = map[string]func(s *site, n *cluster.Node) (read func(key string)){
	"Get": func(s *site, n *cluster.Node) func(string) {
		c, err := harness.NewCache(n, "rows", cluster.Options[string]{Load: queryUnlessBad})
		s.must(err)
		return func(key string) { _, _ = c.Get(s.T.Context(), key) }
	},
	"GetMany": func(s *site, n *cluster.Node) func(string) {
		c, err := harness.NewCache(n, "rows", cluster.Options[string]{Load: queryUnlessBad})
		s.must(err)
		return func(key string) { _, _ = c.GetMany(s.T.Context(), []string{key}) }
	},
	"local": func(s *site, n *cluster.Node) func(string) {
		c, err := local.New(n, "rows", local.Options[string, string]{Load: queryUnlessBad, TTL: time.Hour, Size: 100})
		s.must(err)
		return func(key string) { _, _ = c.Get(s.T.Context(), key) }
	},
}

// Two replicas make 612 reads in a minute.
func TestFailingKeysAndFailingDatabase(t *testing.T) {
	for _, c := range []struct {
		name, reader   string
		badEvery, keys int
		want           health.Level
	}{
		{"one key", "Get", 51, 1, health.Amber},
		{"one key", "GetMany", 51, 1, health.Amber},
		{"one key", "local", 51, 1, health.Amber},
		{"three keys", "Get", 17, 3, health.Amber},
		{"every miss", "Get", 51, 1000, health.Red},
		{"every miss", "local", 51, 1000, health.Red},
		{"every read of the only key", "Get", 1, 1, health.Red},
	} {
		t.Run(c.name+" with "+c.reader, func(t *testing.T) {
			incident(t, func(s *site) {
				s.start("a", "b")
				s.BackedUp(1)
				read := []func(string){readers[c.reader](s, s.nodes["a"].Node), readers[c.reader](s, s.nodes["b"].Node)}
				for i := 1; i <= 612; i++ {
					key := fmt.Sprint("good", i%20)
					if i%c.badEvery == 0 {
						key = fmt.Sprint("bad", i/c.badEvery%c.keys)
					}
					read[i%2](key)
					time.Sleep(time.Minute / 612)
				}
				v := health.Watch(s.nodes["a"].Node).Verdict(s.T.Context())
				if wasRed := s.log.Count("urgency=red") > 0; v.Level != c.want || wasRed != (c.want == health.Red) {
					s.Errorf("want %s. It has been red: %t, and says %+v", c.want, wasRed, v)
				}
			})
		})
	}
}

// The keys that are read most fail first, and must not excuse the database.
func TestFailingDatabaseWithHotKeys(t *testing.T) {
	incident(t, func(s *site) {
		s.start("a", "b")
		s.BackedUp(1)
		read := readers["Get"](s, s.nodes["a"].Node)
		for i := range 1000 {
			switch {
			case i%130 == 129:
				read(fmt.Sprint("bad and rare", i))
			case i%5 == 0:
				read(fmt.Sprint("bad", i%3))
			default:
				read("good")
			}
			time.Sleep(30 * time.Millisecond)
		}
		s.expect(health.Red, "calls_fail", "loads_fail")
	})
}

func TestLastReplicaAfterAllOthersHaveLeft(t *testing.T) {
	incident(t, func(s *site) {
		s.startFilled()
		s.stop("b")
		s.stop("c")
		for range 2 {
			s.matches(s.expect(health.Amber, "entries_without_backup").Next, "^Start another node")
			time.Sleep(2 * time.Minute)
		}
		s.start("b")
		s.BackedUp(1)
		s.kill("b")
		time.Sleep(time.Minute)
		s.expect(health.Amber, "node_missing", "node_alone", "entries_without_backup")
	})
}

func TestLeaveAfterAReplacement(t *testing.T) {
	for overlap, want := range map[time.Duration]health.Level{
		20 * time.Second: health.Amber, // a surge of the shipped manifests
		40 * time.Second: health.Green,
	} {
		incident(t, func(s *site) {
			s.startFilled()
			s.kill("c")
			s.hosts["d"] = s.Host()
			s.start("d")
			time.Sleep(overlap)
			s.stop("a")
			time.Sleep(2 * time.Minute)
			for name, n := range s.nodes {
				if v := health.Watch(n.Node).Verdict(s.T.Context()); v.Level != want {
					s.Errorf("after an overlap of %v, want %s, and %s says %+v", overlap, want, name, v)
				}
			}
		})
	}
}
