package keyop

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/peercache/peercache/internal/redis/glob"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// maxScanPattern bounds the time of HSCAN, SSCAN and ZSCAN, which match the pattern against a whole value.
const maxScanPattern = 256

// ParseCursor reads a cursor as Redis does, with C's strtoul: it may be empty or have a sign.
func ParseCursor(b []byte) (uint64, bool) {
	if len(b) == 0 {
		return 0, true
	}
	digits, negative := bytes.CutPrefix(b, []byte("-"))
	if !negative {
		digits = bytes.TrimPrefix(b, []byte("+"))
	}
	n, err := strconv.ParseUint(string(digits), 10, 64)
	if negative {
		n = -n
	}
	return n, err == nil
}

func parseScan(k kind) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		if _, ok := ParseCursor(args[2]); !ok {
			return Op{}, resp.Error("ERR invalid cursor")
		}
		return onAll(k, func(items, args [][]byte) resp.Reply { return scan(k, items, args) })(args)
	}
}

// scan returns all matching members in one page, as Redis does for a small collection.
func scan(k kind, items, args [][]byte) resp.Reply {
	var found []resp.Reply
	// Redis does not look at the options if the key is missing.
	if len(items) > 0 {
		pattern, problem := scanPattern(args[1:])
		if failed(problem) {
			return problem
		}
		for entry := range slices.Chunk(items, k.width()) {
			if glob.Match(pattern, entry[0]) {
				found = append(found, bulks(entry)...)
			}
		}
	}
	return resp.Array(resp.Bulk([]byte("0")), resp.Array(found...))
}

func scanPattern(options [][]byte) ([]byte, resp.Reply) {
	pattern := []byte("*")
	var buffer [maxWord]byte
	for option := range slices.Chunk(options, 2) {
		if len(option) < 2 {
			return nil, errSyntax
		}
		switch string(lower(&buffer, option[0])) {
		case "match":
			pattern = option[1]
		case "count":
			if n, ok := ParseInt(option[1]); !ok {
				return nil, errNotInteger
			} else if n < 1 {
				return nil, errSyntax
			}
		default:
			return nil, errSyntax
		}
	}
	if len(pattern) > maxScanPattern {
		return nil, resp.Error(fmt.Sprintf("TOOLARGE the pattern is over the limit of %d bytes", maxScanPattern))
	}
	return pattern, resp.Reply{}
}
