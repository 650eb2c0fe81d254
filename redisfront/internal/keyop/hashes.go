package keyop

import (
	"slices"
	"strconv"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// pairs refuses a field without its value.
func pairs(name string, parse parser) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		if len(args)%2 != 0 {
			return Op{}, WrongArity(name)
		}
		return parse(args)
	}
}

func hSet(c *collection, args [][]byte) resp.Reply {
	var added int64
	for pair := range slices.Chunk(args, 2) {
		if c.member(pair[0]).put(pair[1]) {
			added++
		}
	}
	return c.save(resp.Int(added))
}

func hMSet(c *collection, args [][]byte) resp.Reply {
	if reply := hSet(c, args); failed(reply) {
		return reply
	}
	return replyOK
}

func hSetNX(c *collection, args [][]byte) resp.Reply {
	if c.named[0].present {
		return resp.Int(0)
	}
	return hSet(c, args)
}

func parseHIncrBy(args [][]byte) (Op, resp.Reply) {
	by, ok := ParseInt(args[3])
	if !ok {
		return Op{}, errNotInteger
	}
	return onMembers(kindHash, 2, func(c *collection, _ [][]byte) resp.Reply {
		field := &c.named[0]
		old, ok := ParseInt(field.value)
		if !ok && field.present {
			return resp.Error("ERR hash value is not an integer")
		}
		n, ok := sum(old, by)
		if !ok {
			return errOverflow
		}
		field.put(strconv.AppendInt(nil, n, 10))
		return c.save(resp.Int(n))
	})(args)
}

// hColumn lists the fields (0) or the values (1).
func hColumn(column int) func(items, _ [][]byte) resp.Reply {
	return func(items, _ [][]byte) resp.Reply {
		list := make([]resp.Reply, len(items)/2)
		for i := range list {
			list[i] = resp.Bulk(items[2*i+column])
		}
		return resp.Array(list...)
	}
}
