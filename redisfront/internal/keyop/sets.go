package keyop

import (
	"fmt"
	"math"
	"math/rand/v2"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// These constants limit the reply of SRANDMEMBER with a negative count. It repeats members, so the set's size does not
// bound the reply.
const (
	maxDraws     = 100_000
	maxDrawBytes = 16 << 20
)

func sAdd(d *draft, names [][]byte) resp.Reply {
	before := d.count
	for _, name := range names {
		if m := d.find(name); !m.present {
			d.put(m, nil)
		}
	}
	if d.count == before {
		return resp.Int(0)
	}
	return d.save(resp.Int(int64(d.count - before)))
}

func parseSRandMember(args [][]byte) (Op, resp.Reply) {
	if len(args) == 2 {
		return onAll(kindSet, drawOne)(args)
	}
	if len(args) > 3 {
		return Op{}, errSyntax
	}
	count, ok := ParseInt(args[2])
	if !ok {
		return Op{}, errNotInteger
	}
	if count == math.MinInt64 {
		return Op{}, resp.Error("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	}
	return onAll(kindSet, func(members, _ [][]byte) resp.Reply {
		if count < 0 && len(members) > 0 {
			return drawWithRepeats(members, -count)
		}
		return drawDistinct(members, int(max(0, min(count, int64(len(members))))))
	})(args)
}

func drawOne(members, _ [][]byte) resp.Reply {
	if len(members) == 0 {
		return resp.Reply{}
	}
	return resp.Bulk(members[rand.IntN(len(members))])
}

func drawDistinct(members [][]byte, count int) resp.Reply {
	for i := range count {
		j := i + rand.IntN(len(members)-i)
		members[i], members[j] = members[j], members[i]
	}
	return resp.Array(bulks(members[:count])...)
}

func drawWithRepeats(members [][]byte, count int64) resp.Reply {
	if count > maxDraws {
		return resp.Error(fmt.Sprintf("TOOLARGE a negative count may ask for %d members at most", maxDraws))
	}
	drawn, size := make([]resp.Reply, count), 0
	for i := range drawn {
		drawn[i] = resp.Bulk(members[rand.IntN(len(members))])
		if size += len(drawn[i].Bytes); size > maxDrawBytes {
			return resp.Error(fmt.Sprintf("TOOLARGE a negative count may ask for %d bytes at most", maxDrawBytes))
		}
	}
	return resp.Array(drawn...)
}
