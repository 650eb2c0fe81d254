package session

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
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
	var list []*Cluster
	for _, n := range s.nodes {
		c, err := New(n, o)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, c)
	}
	return list
}

func (s *shop) set(c *Cluster, doc string) {
	s.t.Helper()
	if err := c.Set(context.Background(), read(s.t, doc)); err != nil {
		s.t.Fatal(err)
	}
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

// All tests share one cluster. The last lets a node leave.
func TestShop(t *testing.T) {
	s := &shop{nodes: clustertest.Start(t, 3)}
	t.Run("samples", s.samples)
	t.Run("sign out", s.signOut)
	t.Run("API key", s.apiKey)
	t.Run("ends", s.ends)
	t.Run("unavailable", s.unavailable)
}

// Every replica returns the bytes that the shop wrote.
func (s *shop) samples(t *testing.T) {
	all := s.open(t, Options{})
	b, err := os.ReadFile("../testdata/vendure-sessions.jsonl")
	s.must(err)
	b = bytes.ReplaceAll(b, []byte(`"expires":"20`), []byte(`"expires":"90`))
	docs := strings.Split(strings.TrimSpace(string(b)), "\n")
	docs = append(docs, ` { "token" : "t", "x" : [1.50, {"<&>":null}], "token" : "unusual"} `)
	for i, doc := range docs {
		s.set(all[i%3], doc)
		s.want(all, read(t, doc).Token, doc)
	}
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

// A session leaves the cache when it ends, or after the TTL.
func (s *shop) ends(t *testing.T) {
	ctx := context.Background()
	in := func(d time.Duration) string {
		return fmt.Sprintf(`{"token":"t","expires":%q}`, time.Now().Add(d).UTC().Format("2006-01-02T15:04:05.000Z"))
	}
	for _, tt := range []struct {
		ttl  time.Duration
		doc  string
		want time.Duration // 0: it does not end
	}{
		{0, `{"token":"t"}`, 24 * time.Hour},
		{0, in(48 * time.Hour), 24 * time.Hour},
		{0, in(time.Hour), time.Hour},
		{time.Minute, in(time.Hour), time.Minute},
		{-1, `{"token":"t"}`, 0},
		{-1, in(48 * time.Hour), 48 * time.Hour},
	} {
		all := s.open(t, Options{TTL: tt.ttl})
		s.set(all[0], tt.doc)
		item, err := all[1].c.Read(ctx, "t")
		s.must(err)
		if late := time.Until(item.Expires) - tt.want; !item.Expires.IsZero() && (late > time.Second || late < -time.Minute/2) || item.Expires.IsZero() != (tt.want == 0) {
			t.Errorf("TTL %v, %s: ends %v", tt.ttl, tt.doc, item.Expires)
		}
		s.set(all[2], in(-time.Second))
		s.want(all, "t", "")
	}
}

// On a closed node every call fails. Get and Set log that, and the others return it.
func (s *shop) unavailable(t *testing.T) {
	ctx := context.Background()
	c := s.open(t, Options{})[2]
	const token = "c7c6749edafb618fc53e24725781eb37"
	s.want([]*Cluster{c}, strings.Repeat("x", 1e5), "") // as a client may send it
	if s.log.Len() > 0 {
		t.Errorf("logged %s", s.log.String())
	}
	s.must(s.nodes[2].Leave(ctx))
	s.set(c, `{"token":"`+token+`"}`)
	s.want([]*Cluster{c}, token, "")
	if log := s.log.String(); strings.Count(log, "level=WARN") != 2 || strings.Contains(log, token) {
		t.Errorf("logged %s", log)
	}
	for _, err := range []error{c.Delete(ctx, token), c.DeleteUser(ctx, "1"), c.Clear(ctx)} {
		if !errors.Is(err, cluster.ErrClosed) {
			t.Errorf("error %v", err)
		}
	}
}
