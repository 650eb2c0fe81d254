package redisfront

import (
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// addMemory is MEMORY. Its USAGE is what one copy of a key is charged to a node's memory, without its tags.
func (c *conn) addMemory(args [][]byte) {
	if word(args[1]) == "help" {
		c.reply(help("MEMORY", "USAGE <key> [SAMPLES <count>]"))
		return
	}
	for option := range slices.Chunk(args[3:], 2) { // the size is exact, so the count has no use
		if word(option[0]) != "samples" || len(option) < 2 {
			c.reply(errSyntax)
			return
		}
		if count, ok := keyop.ParseInt(option[1]); !ok {
			c.reply(errInteger)
			return
		} else if count < 0 {
			c.reply(errSyntax)
			return
		}
	}
	key := args[2]
	besideValue := cache.Overhead + len(key) - len(c.database().Find(key).Prefix)
	c.addStep(keyop.Op{Key: key, Run: func(r *keyop.Record, _ int64) resp.Reply {
		if !r.Exists {
			return resp.Reply{}
		}
		return resp.Int(int64(besideValue + len(r.Stored)))
	}}, 0)
}
