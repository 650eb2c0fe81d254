package footprint

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/product"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/session"
)

// DoSessions asks a process to fill its budget with sessions that are read. Budget: Resident.
const DoSessions = "sessions"

// Budget is the memory of a node, and the GOMEMLIMIT of its process, in bytes.
type Budget struct {
	Memory int64 `json:"memory"`
	Limit  int64 `json:"limit"`
}

// Resident is what a process with a full budget takes, in bytes.
type Resident struct {
	Entries int   `json:"entries"`
	Heap    int64 `json:"heap"` // that lives
	// Limited and Free are the most resident memory that was seen, with the limit and without it.
	Limited int64 `json:"limited"`
	Free    int64 `json:"free"`
}

// shop stores sessions like the samples, and reads them.
type shop struct {
	node     *cluster.Node
	sessions *session.Cluster
	samples  []session.CachedSession
	stored   int
}

func resident(b Budget) (r Resident, err error) {
	var s shop
	if s.samples, err = readSamples(); err != nil {
		return r, err
	}
	if s.node, err = cluster.Start(context.Background(), cluster.Config{Memory: b.Memory, Backups: -1}); err != nil {
		return r, err
	}
	defer s.node.Close()
	if s.sessions, err = session.New(s.node, session.Options{}); err != nil {
		return r, err
	}
	debug.SetMemoryLimit(b.Limit)
	if r.Limited, err = s.evict(); err != nil {
		return r, err
	}
	debug.SetMemoryLimit(math.MaxInt64)
	if r.Free, err = s.evict(); err != nil {
		return r, err
	}
	r.Heap, r.Entries = live(), s.node.Stats().Store.Owned.Entries
	return r, nil
}

func readSamples() (samples []session.CachedSession, err error) {
	lines, err := os.ReadFile(load.Samples)
	for line := range strings.Lines(string(lines)) {
		var s session.CachedSession
		err = errors.Join(err, json.Unmarshal([]byte(line), &s))
		s.Expires = time.Now().Add(time.Hour)
		samples = append(samples, s)
	}
	return samples, err
}

// evict adds sessions until a quarter of them was evicted, and returns the most resident memory that it
// has seen. It reads each twice, so that it gets a decoded form.
func (s *shop) evict() (most int64, err error) {
	ctx, before := context.Background(), s.node.Stats().Store.Owned
	for now := before; now.Evictions-before.Evictions <= uint64(now.Entries/4); now = s.node.Stats().Store.Owned {
		for range 500 {
			s.stored++
			made := s.samples[s.stored%len(s.samples)]
			made.Token = load.Key(s.stored)
			err = s.sessions.Store(ctx, made)
			for i := 0; i < 2 && err == nil; i++ {
				_, err = s.sessions.Get(ctx, made.Token)
			}
			if err != nil {
				return 0, err
			}
		}
		rss, err := product.RSS(os.Getpid())
		if err != nil {
			return 0, err
		}
		most = max(most, rss)
	}
	return most, nil
}
