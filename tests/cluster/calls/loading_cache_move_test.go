//go:build long

package calls

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/harness"
)

// These tests follow the reference's recipe for moving a running cache from NewCache to NewLoadingCache.

// moveStep is one release of the application.
type moveStep struct {
	changeTimeout  time.Duration
	deletesInserts bool
	moved          bool // it uses NewLoadingCache and Change
}

// movingShop has a database in which a row is a number, and 0 stands for a missing row.
type movingShop struct {
	t        *harness.Bubble
	rows     map[string]*atomic.Int64
	replicas []movingReplica
	stale    int
}

type movingReplica struct {
	moveStep
	node  *cluster.Node
	cache *cluster.Cache[int64]
}

func (s *movingShop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *movingShop) load(_ context.Context, key string) (int64, error) {
	if row := s.rows[key].Load(); row != 0 {
		return row, nil
	}
	return 0, sql.ErrNoRows
}

// deploy starts a replica, and lets the oldest of three leave.
func (s *movingShop) deploy(name string, step moveStep) {
	var nodes []*cluster.Node
	for _, r := range s.replicas {
		nodes = append(nodes, r.node)
	}
	n := harness.StartNode(s.t, name, nodes, nil)
	harness.WaitAgreed(s.t, append(nodes, n)...)
	open := harness.NewCache[int64]
	if step.moved {
		open = cluster.NewLoadingCache[int64]
	}
	c, err := open(n, "rows", cluster.Options[int64]{Load: s.load, ChangeTimeout: step.changeTimeout})
	s.must(err)
	s.replicas = append(s.replicas, movingReplica{step, n, c})
	if len(s.replicas) > 2 {
		s.must(nodes[0].Leave(s.t.Context()))
		s.replicas = s.replicas[1:]
	}
}

// read reads a row on all replicas. It begins with the one that has read last, whose value the cache may still have.
func (s *movingShop) read(key string) {
	for _, i := range []int{0, len(s.replicas) - 1, 0} {
		got, err := s.replicas[i].cache.Get(s.t.Context(), key)
		if !cluster.IsMiss(err) && !errors.Is(err, sql.ErrNoRows) {
			s.must(err)
		}
		if got != s.rows[key].Load() {
			s.stale++
		}
	}
}

// write inserts or updates a row, and reads it from the first moment at which the replica's release promises the new value.
func (s *movingShop) write(r movingReplica, key string) {
	s.read(key)
	if r.moved {
		s.must(r.cache.Change(s.t.Context(), func(context.Context) error {
			s.read(key)
			s.rows[key].Add(1)
			s.read(key)
			return nil
		}, key))
	} else if isUpdate := s.rows[key].Add(1) > 1; isUpdate || r.deletesInserts {
		s.must(r.cache.Delete(s.t.Context(), key))
	}
	s.read(key)
}

func TestRecipeForMovingToALoadingCache(t *testing.T) {
	var (
		old      = moveStep{}
		prepared = moveStep{changeTimeout: 5 * time.Second, deletesInserts: true}
		moved    = moveStep{moved: true}
	)
	for name, c := range map[string]struct {
		releases []moveStep
		isSafe   bool
	}{
		"two deploys, and back":         {[]moveStep{old, prepared, moved, prepared, old}, true},
		"without ChangeTimeout":         {[]moveStep{{deletesInserts: true}, moved}, false},
		"without a Delete after insert": {[]moveStep{{changeTimeout: 5 * time.Second}, moved}, false},
	} {
		t.Run(name, func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				s := &movingShop{t: t, rows: make(map[string]*atomic.Int64)}
				for row := range 4 * len(c.releases) {
					s.rows[fmt.Sprint(row)] = new(atomic.Int64)
				}
				for step := range 2 * len(c.releases) {
					s.deploy(fmt.Sprint("n", step), c.releases[step/2])
					for i, r := range s.replicas {
						s.write(r, fmt.Sprint(2*step+i)) // an insert
						s.write(r, "0")
					}
				}
				if (s.stale == 0) != c.isSafe {
					t.Errorf("%d reads were stale", s.stale)
				}
			})
		})
	}
}

func TestMovingToALoadingCacheCostsValuesInJSON(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, nil)
		oldNumbers := harness.OpenEach(t, nodes[:1], "numbers", cluster.Options[int]{})[0]
		oldTexts := harness.OpenEach(t, nodes[:1], "texts", cluster.Options[string]{})[0]
		if err := errors.Join(oldNumbers.Set(t.Context(), "k", 1), oldTexts.Set(t.Context(), "k", "stored")); err != nil {
			t.Fatal(err)
		}
		if got, err := mustOpenLoading(t, nodes[1], "numbers", cluster.Options[int]{Load: returns(2)}).Get(t.Context(), "k"); got != 2 {
			t.Errorf("got %d, %v, want the loader's number", got, err)
		}
		item, err := mustOpenLoading(t, nodes[1], "texts", cluster.Options[string]{Load: returns("loaded")}).Read(t.Context(), "k")
		if item.Value != "stored" || !item.Expires.IsZero() {
			t.Errorf("got %q until %v, %v, want the stored text without an end", item.Value, item.Expires, err)
		}
	})
}
