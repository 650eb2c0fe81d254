package keyop

import (
	"math"
	"strconv"

	"github.com/peercache/peercache/internal/base/bools"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// These replies are shared by all commands, and must not be modified.
var (
	replyOK       = resp.Status("OK")
	errUnknown    = resp.Error("ERR unknown command")
	errSyntax     = resp.Error("ERR syntax error")
	errNotInteger = resp.Error("ERR value is not an integer or out of range")
	errOverflow   = resp.Error("ERR increment or decrement would overflow")
	errWrongType  = resp.Error("WRONGTYPE Operation against a key holding the wrong kind of value")
	errUnreadable = resp.Error("FAILED the stored value is damaged, or has the format of a newer peercache")
)

// WrongArity returns Redis's error for a wrong number of arguments. name is in lower case.
func WrongArity(name string) resp.Reply {
	return resp.Error("ERR wrong number of arguments for '" + name + "' command")
}

func failed(r resp.Reply) bool { return r.Type == resp.TypeError }

func boolean(b bool) resp.Reply { return resp.Int(int64(bools.Int(b))) }

// MaxWord is longer than the name of any command or option.
const MaxWord = 32

// Lower writes word in lower case into buffer, and returns that part of buffer. It returns nil if word does not fit.
func Lower(buffer *[MaxWord]byte, word []byte) []byte {
	if len(word) > MaxWord {
		return nil
	}
	for i, c := range word {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		buffer[i] = c
	}
	return buffer[:len(word)]
}

// ParseInt reads an integer as strictly as Redis: no plus sign, no leading zero, no space.
func ParseInt(b []byte) (int64, bool) {
	if len(b) == 0 || len(b) > len("-9223372036854775808") {
		return 0, false
	}
	if len(b) > 1 && (b[0] == '+' || b[0] == '0' || b[0] == '-' && b[1] == '0') {
		return 0, false
	}
	n, err := strconv.ParseInt(string(b), 10, 64)
	return n, err == nil
}

// sum returns a+b, or false if that overflows.
func sum(a, b int64) (int64, bool) {
	return a + b, b >= 0 && a <= math.MaxInt64-b || b < 0 && a >= math.MinInt64-b
}
