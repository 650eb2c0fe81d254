package redisfront

import (
	"cmp"
	"fmt"
	"time"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// clientList implements CLIENT LIST. It lists only the calling connection, and only if that matches the filter.
func (c *conn) clientList(filter [][]byte) resp.Reply {
	listed := len(filter) == 0
	switch {
	case listed:
	case len(filter) == 2 && word(filter[0]) == "type":
		switch word(filter[1]) {
		case "normal":
			listed = c.sub.count() == 0
		case "pubsub":
			listed = c.sub.count() > 0
		case "master", "replica", "slave":
		default:
			return errorf("ERR Unknown client type '%s'", quote(filter[1]))
		}
	case len(filter) >= 2 && word(filter[0]) == "id":
		for _, arg := range filter[1:] {
			id, ok := keyop.ParseInt(arg)
			if !ok {
				return resp.Error("ERR Invalid client ID")
			}
			listed = listed || id == int64(c.id)
		}
	default:
		return errSyntax
	}
	if !listed {
		return resp.Reply{Type: resp.TypeText, Bytes: []byte{}}
	}
	return c.clientInfo("client|list")
}

// clientInfo describes the connection for CLIENT INFO and CLIENT LIST. It has all fields of Redis 7.0 in the same
// order, because clients expect them. The fields about Redis's internals have constant values.
func (c *conn) clientInfo(command string) resp.Reply {
	flags, channels, patterns, sharded := "", 0, 0, 0
	if c.sub.count() > 0 {
		flags += "P"
		channels, patterns, sharded = len(c.sub.names[byChannel]), len(c.sub.names[byPattern]), len(c.sub.names[bySharded])
	}
	if c.socket.LocalAddr().Network() == "unix" {
		flags += "U"
	}
	flags = cmp.Or(flags, "N")
	age := int64(time.Since(c.connected).Seconds())
	line := fmt.Appendf(nil, "id=%d addr=%s laddr=%s fd=-1 name=%s age=%d idle=0 flags=%s db=%d sub=%d psub=%d ssub=%d multi=-1 ",
		c.id, c.socket.RemoteAddr(), c.socket.LocalAddr(), c.clientName(), age, flags, c.db, channels, patterns, sharded)
	line = fmt.Appendf(line, "qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 rbs=0 rbp=0 obl=0 oll=0 omem=0 tot-mem=%d ", c.memory.Held())
	line = fmt.Appendf(line, "events=r cmd=%s user=default redir=-1 resp=%d\n", command, c.version())
	return resp.Reply{Type: resp.TypeText, Bytes: line}
}
