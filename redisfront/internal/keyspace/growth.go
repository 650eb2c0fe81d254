package keyspace

import (
	"github.com/peercache/peercache/internal/growth"
	"github.com/peercache/peercache/redisfront/internal/keyop"
)

// grown reports a collection that the steps have made larger, if that is near the limit.
func (u unit) grown(r *keyop.Record) {
	if float64(len(r.Stored)) <= growth.WarnAbove*float64(r.MaxValue) || u.batch.Runner.OnGrowth == nil {
		return
	}
	if kind := keyop.TypeOf(r.Stored); kind != "string" {
		u.batch.Runner.OnGrowth(growth.Collection{Cache: u.first.space.Cache.Name(), Type: kind, Bytes: len(r.Stored), Limit: r.MaxValue})
	}
}
