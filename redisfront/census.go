package redisfront

import (
	"context"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

const (
	// censusWait is how long INFO waits for other members' key counts. It is short because clients send INFO on connecting.
	censusWait = 500 * time.Millisecond
	// censusReuse is how long INFO reuses a count of the keys. Some applications send INFO on every page view, and
	// counting costs every member far more than any other command.
	censusReuse = time.Second
)

// census caches the cluster-wide key counts for INFO, so that all connections share them. One count runs at a time.
type census struct {
	wait time.Duration // normally censusWait; tests on a busy machine raise it

	mu     tasks.Mutex // is held while counting, and guards the last result in the fields below
	ended  time.Time
	fields []any
	known  bool
}

// keyspaceFields returns the fields of INFO's section Keyspace, or false if some keys cannot be counted.
// A count that has failed is reused too, so a member that hangs does not delay each INFO.
func (s *Server) keyspaceFields() (fields []any, known bool) {
	c := &s.census
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.ended) >= censusReuse {
		c.fields, c.known = s.countKeys()
		c.ended = time.Now()
	}
	return c.fields, c.known
}

func (s *Server) countKeys() (fields []any, known bool) {
	ctx, cancel := context.WithTimeout(s.calls, s.census.wait)
	defer cancel()
	names, dbs := s.caches()
	counts, err := s.node.CountKeys(ctx, names...)
	if err != nil {
		s.log.Warn("redisfront: INFO has no section Keyspace, because some keys cannot be counted", "err", err)
		return nil, false
	}
	for db := range databases {
		keys, expiring, left := 0, 0, 0.0
		for i, c := range counts {
			if dbs[i] == db {
				keys, expiring, left = keys+c.Keys, expiring+c.Expiring, left+float64(c.MeanTTL.Milliseconds())*float64(c.Expiring)
			}
		}
		if keys > 0 {
			fields = append(fields, fmt.Sprint("db", db), fmt.Sprintf("keys=%d,expires=%d,avg_ttl=%.0f", keys, expiring, left/float64(max(expiring, 1))))
		}
	}
	return fields, true
}
