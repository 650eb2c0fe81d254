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
		if c.put(pair...) {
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
	if _, ok := c.find(args[0]); ok {
		return resp.Int(0)
	}
	return hSet(c, args)
}

func parseHIncrBy(args [][]byte) (Op, resp.Reply) {
	by, ok := ParseInt(args[3])
	if !ok {
		return Op{}, errNotInteger
	}
	return on(kindHash, func(c *collection, args [][]byte) resp.Reply {
		var old int64
		if i, ok := c.find(args[0]); ok {
			if old, ok = ParseInt(c.items[i+1]); !ok {
				return resp.Error("ERR hash value is not an integer")
			}
		}
		n, ok := sum(old, by)
		if !ok {
			return errOverflow
		}
		c.put(args[0], strconv.AppendInt(nil, n, 10))
		return c.save(resp.Int(n))
	})(args)
}

func hGet(c *collection, args [][]byte) resp.Reply {
	if i, ok := c.find(args[0]); ok {
		return resp.Bulk(c.items[i+1])
	}
	return resp.Reply{}
}

func hMGet(c *collection, fields [][]byte) resp.Reply {
	values := make([]resp.Reply, len(fields))
	for i := range fields {
		values[i] = hGet(c, fields[i:])
	}
	return resp.Array(values...)
}

// hColumn lists the fields (0) or the values (1).
func hColumn(column int) collectionCommand {
	return func(c *collection, _ [][]byte) resp.Reply {
		list := make([]resp.Reply, len(c.items)/2)
		for i := range list {
			list[i] = resp.Bulk(c.items[2*i+column])
		}
		return resp.Array(list...)
	}
}
