package redisfront

import (
	"fmt"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// refuseSkipped answers a command over Options.MaxCommand. Like any write that is refused for its size,
// it drops the values that it would have replaced.
func (c *conn) refuseSkipped(args [][]byte) {
	reply := c.tooLarge(fmt.Sprintf("a command may have %d bytes and %d arguments, and a value %d bytes (-max-value)", c.o.MaxCommand, resp.MaxArgs, c.node.MaxValue()))
	if keys := replacedKeys(args); len(keys) > 0 && !c.in.Guest {
		c.barrier()
		key := func(_ []byte, args [][]byte) keyop.Op { return keyop.Op{Key: args[0], Access: keyop.Edits} }
		if problem := (spread{1, key, keyspace.OnlyDrops, allOK}).run(c, nil, keys); failed(problem) {
			reply = errorf("%s: %s", reply.Bytes, problem.Bytes)
		}
	}
	c.refuse(reply)
}

// replacedKeys takes the arguments of a skipped command, in which the long ones are nil.
func replacedKeys(args [][]byte) (keys [][]byte) {
	if op, problem := keyop.Parse(args); !failed(problem) && op.Replaces {
		keys = append(keys, op.Key)
	} else if len(args) > 0 && word(args[0]) == "mset" {
		for pair := range slices.Chunk(args[1:], 2) {
			keys = append(keys, pair[0])
		}
	}
	return slices.DeleteFunc(keys, func(key []byte) bool { return key == nil })
}
