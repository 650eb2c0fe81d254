package redisfront

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// censusWait is how long INFO waits for the counts of other members. Clients send INFO when they connect.
const censusWait = 500 * time.Millisecond

// census lets all connections share the counts of keys. One count runs at a time, and serves
// everybody who has asked before it began.
type census struct {
	begun atomic.Uint64 // how many counts
	wait  time.Duration // censusWait; tests on a busy machine need more

	turn   turn // is held during a count, and guards the result of the last one
	fields []any
	known  bool
}

// keyspaceFields returns the fields of INFO's section Keyspace, or false if some keys cannot be counted.
func (s *Server) keyspaceFields() (fields []any, known bool) {
	c := &s.census
	before := c.begun.Load()
	c.turn.Lock()
	defer c.turn.Unlock()
	if c.begun.Load() == before {
		c.begun.Add(1)
		c.fields, c.known = s.countKeys()
	}
	return c.fields, c.known
}

func (s *Server) countKeys() (fields []any, known bool) {
	ctx, cancel := context.WithTimeout(s.runner.Context(), s.census.wait)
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
