package redisfront

import (
	"time"

	"github.com/peercache/peercache/internal/growth"
)

// Collection is a hash, a set or a sorted set that grows towards cluster.Config.MaxValue. Its key is
// left out, because a key may be a secret.
type Collection struct {
	Cache string `json:"cache"`
	Type  string `json:"type"`  // "hash", "set" or "zset"
	Bytes int    `json:"bytes"` // over Limit if the write was refused
	Limit int    `json:"limit"`
}

func (s *Server) noteGrowth(c growth.Collection) {
	if !growth.Of(s.node).Note(c, time.Now()) {
		return
	}
	what := "redisfront: a collection grows towards the limit of a value, where its writes will fail"
	if c.Bytes > c.Limit {
		what = "redisfront: a collection is full, and writes that add to it fail"
	}
	s.o.Logger.Warn(what, "type", c.Type, "cache", c.Cache, "bytes", c.Bytes, "limit", c.Limit,
		"remedy", "keep it smaller, or raise -max-value (Config.MaxValue) on all nodes")
}

func (s *Server) growing() (list []Collection) {
	for _, c := range growth.Of(s.node).Recent(time.Now()) {
		list = append(list, Collection(c))
	}
	return list
}
