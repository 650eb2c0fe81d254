package keyop

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"github.com/peercache/peercache/internal/redis/glob"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// maxScanPattern limits the length of the MATCH pattern of HSCAN, SSCAN and ZSCAN. That bounds their time, because they
// match it against a whole collection in one call.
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
		o, problem := ParseScanOptions(args[1:], false)
		if failed(problem) {
			return problem
		}
		if len(o.Pattern) > maxScanPattern {
			return resp.Error(fmt.Sprintf("TOOLARGE the pattern is over the limit of %d bytes", maxScanPattern))
		}
		for entry := range slices.Chunk(items, k.width()) {
			if o.Pattern == nil || glob.Match(o.Pattern, entry[0]) {
				found = append(found, bulks(entry)...)
			}
		}
	}
	return resp.Array(resp.Bulk([]byte("0")), resp.Array(found...))
}

// ScanOptions are the options of SCAN and its relatives. One that is not given is nil or 0.
type ScanOptions struct {
	Pattern, Type []byte
	Count         int64
}

// ParseScanOptions reads what follows the cursor. Only SCAN takes TYPE.
func ParseScanOptions(args [][]byte, takesType bool) (o ScanOptions, problem resp.Reply) {
	var buffer [MaxWord]byte
	for option := range slices.Chunk(args, 2) {
		switch name := string(Lower(&buffer, option[0])); {
		case len(option) < 2:
			return o, errSyntax
		case name == "match":
			o.Pattern = append([]byte{}, option[1]...)
		case name == "type" && takesType:
			o.Type = append([]byte{}, option[1]...)
		case name == "count":
			var ok bool
			if o.Count, ok = ParseInt(option[1]); !ok {
				return o, errNotInteger
			}
			if o.Count < 1 {
				return o, errSyntax
			}
		default:
			return o, errSyntax
		}
	}
	return o, problem
}
