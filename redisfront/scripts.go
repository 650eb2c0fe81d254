package redisfront

import "github.com/peercache/peercache/redisfront/internal/resp"

// function serves FUNCTION FLUSH, which Redis's test harness needs. There are never any functions.
func (c *conn) function(args [][]byte) resp.Reply {
	switch {
	case word(args[1]) != "flush":
		return c.notServed("function", "functions: use EVAL")
	case !isFlushMode(args[2:]):
		return resp.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
	}
	return replyOK
}
