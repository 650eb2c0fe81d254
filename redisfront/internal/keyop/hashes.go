package keyop

import (
	"slices"
	"strconv"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// pairs wraps the parser of HSET or HMSET, so that it refuses a command in which a field lacks its value.
func pairs(name string, parse parser) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		if len(args)%2 != 0 {
			return Op{}, WrongArity(name)
		}
		return parse(args)
	}
}

func hSet(d *draft, args [][]byte) resp.Reply {
	before := d.count
	for pair := range slices.Chunk(args, 2) {
		d.put(d.find(pair[0]), pair[1])
	}
	return d.save(resp.Int(int64(d.count - before)))
}

func hMSet(d *draft, args [][]byte) resp.Reply {
	if reply := hSet(d, args); failed(reply) {
		return reply
	}
	return replyOK
}

func hSetNX(d *draft, args [][]byte) resp.Reply {
	if d.find(args[0]).present {
		return resp.Int(0)
	}
	return hSet(d, args)
}

func parseHIncrBy(args [][]byte) (Op, resp.Reply) {
	by, ok := ParseInt(args[3])
	if !ok {
		return Op{}, errNotInteger
	}
	return onMembers(kindHash, func(d *draft, args [][]byte) resp.Reply {
		field := d.find(args[0])
		old, ok := ParseInt(field.value)
		if !ok && field.present {
			return resp.Error("ERR hash value is not an integer")
		}
		n, ok := sum(old, by)
		if !ok {
			return errOverflow
		}
		d.put(field, strconv.AppendInt(nil, n, 10))
		return d.save(resp.Int(n))
	})(args)
}

// hColumn returns the implementation of HKEYS for column 0, or of HVALS for column 1.
func hColumn(column int) func(items, _ [][]byte) resp.Reply {
	return func(items, _ [][]byte) resp.Reply {
		list := make([]resp.Reply, len(items)/2)
		for i := range list {
			list[i] = resp.Bulk(items[2*i+column])
		}
		return resp.Array(list...)
	}
}
