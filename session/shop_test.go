package session

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// shop is a shop with three replicas.
type shop struct {
	t     *testing.T
	nodes []*cluster.Node
	log   bytes.Buffer // of the replicas, whose calls do not overlap
}

// open opens a cache of its own on every replica.
func (s *shop) open(t *testing.T, o Options) []*Cluster {
	s.t, o.Name = t, t.Name()
	s.log.Reset()
	o.Logger = slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	return open(t, s.nodes, o)
}

func (s *shop) set(c *Cluster, doc string) {
	s.t.Helper()
	mustSet(s.t, c, read(s.t, doc))
}

// want checks what all replicas have; "" is nothing.
func (s *shop) want(all []*Cluster, token, doc string) {
	s.t.Helper()
	for i, c := range all {
		found, err := c.Get(context.Background(), token)
		got := ""
		if err == nil {
			got = written(s.t, found)
		}
		if got != doc || errors.Is(err, cluster.ErrNotFound) != (doc == "") {
			s.t.Errorf("n%d has %.100q, %v; want %.100q", i+1, got, err, doc)
		}
	}
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// All tests share one cluster.
func TestShop(t *testing.T) {
	s := &shop{nodes: clustertest.Start(t, 3)}
	t.Run("sign out", s.signOut)
	t.Run("API key", s.apiKey)
}

// A request that began before the customer signed out stores the session afterwards.
func (s *shop) signOut(t *testing.T) {
	ctx := context.Background()
	all := s.open(t, Options{})
	const ada, adas, bob = `{"token":"a","user":{"id":1}}`, `{"token":"a2","user":{"id":"1"}}`, `{"token":"b","user":{"id":2}}`
	login := func() {
		s.set(all[0], adas)
		s.set(all[0], bob)
		s.want(all, "a2", adas)
	}
	login()
	s.set(all[0], ada)
	s.must(all[2].Delete(ctx, "a"))
	s.set(all[1], ada)
	s.want(all, "a", "")
	s.want(all, "a2", adas)

	s.must(all[2].DeleteUser(ctx, "1"))
	s.set(all[1], adas)
	s.want(all, "a2", "")
	s.want(all, "b", bob)

	s.must(all[1].Clear(ctx))
	s.set(all[0], bob)
	s.want(all, "b", "")
	if log := s.log.String(); strings.Count(log, "level=DEBUG") != 3 || strings.Count(log, "\n") != 3 {
		t.Errorf("logged %s", log)
	}
	if err := all[0].Store(ctx, read(t, ada)); !errors.Is(err, cluster.ErrDeleted) {
		t.Errorf("Store returns %v", err)
	}
}

// The session of an API key is deleted and made anew under the same token. The shop reads its
// database until the cache takes the new one. The old one does not come back.
func (s *shop) apiKey(t *testing.T) {
	const before, after = `{"token":"key","id":1}`, `{"token":"key","id":2}`
	for name, keep := range map[string]time.Duration{"kept": 300 * time.Millisecond, "off": -1} {
		t.Run(name, func(t *testing.T) {
			all := s.open(t, Options{KeepDeleted: keep})
			s.set(all[0], before)
			s.want(all, "key", before)
			begin := time.Now()
			s.must(all[1].Delete(context.Background(), "key"))
			for i := 0; ; i++ { // each request finds it in the cache, or reads the database
				doc, err := all[i%3].Get(context.Background(), "key")
				if err == nil {
					if written(t, doc) != after || time.Since(begin) < keep-10*time.Millisecond {
						t.Errorf("%s after %v", written(t, doc), time.Since(begin))
					}
					break
				}
				s.set(all[i%3], after)
			}
			s.want(all, "key", after)
		})
	}
}
