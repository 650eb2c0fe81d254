package keyspace

import (
	"bytes"

	"github.com/peercache/peercache/internal/growth"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// grown reports a collection that the steps have made larger, if its new size is near the limit.
func (u unit) grown(r *keyop.Record, size int) {
	if float64(size) <= growth.WarnAbove*float64(r.MaxValue) || u.batch.Runner.OnGrowth == nil {
		return
	}
	if kind := keyop.TypeOf(r.Stored); kind != "string" {
		u.batch.Runner.OnGrowth(growth.Collection{Cache: u.first.space.Cache.Name(), Type: kind, Bytes: size, Limit: r.MaxValue})
	}
}

// overflows reports whether a command has refused to build a value over maxValue.
func (s *Step) overflows() bool {
	return s.Reply.Type == resp.TypeError && s.op.Access == keyop.Edits && bytes.HasPrefix(s.Reply.Bytes, []byte("TOOLARGE "))
}
