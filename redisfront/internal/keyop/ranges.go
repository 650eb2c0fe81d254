package keyop

import (
	"bytes"
	"cmp"
	"sort"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// ranking gives access to a sorted set's members by rank, for one run of a range command.
type ranking struct {
	record *Record
	body   []byte
	starts []int32 // the offset in body of the member at each rank, followed by len(body)
}

func withRanking(run func(z ranking) resp.Reply) runner {
	return inOrder(nil, func(d *draft, _ [][]byte) resp.Reply {
		z := ranking{d.record, d.body, make([]int32, d.count+1)}
		for rank := range d.count {
			_, _, end := entryAt(kindSortedSet, z.body, int(z.starts[rank]))
			z.starts[rank+1] = int32(end)
		}
		return run(z)
	})
}

func (z ranking) len() int { return len(z.starts) - 1 }

func (z ranking) at(rank int) (name []byte, score float64) {
	name, stored, _ := entryAt(kindSortedSet, z.body, int(z.starts[rank]))
	return name, decodeScore(stored)
}

// span is the half-open range of ranks [from, to) in a sorted set.
type span struct{ from, to int }

func (s span) len() int { return s.to - s.from }

// limit applies LIMIT to the span: it skips skip members in direction d, and keeps the next count. A negative count
// keeps all remaining members.
func (s span) limit(d direction, skip, count int64) span {
	if skip < 0 || skip >= int64(s.len()) {
		return span{}
	}
	if left := int64(s.len()) - skip; count < 0 || count > left {
		count = left
	}
	if d == backward {
		return span{s.to - int(skip+count), s.to - int(skip)}
	}
	return span{s.from + int(skip), s.from + int(skip+count)}
}

func (z ranking) list(s span, d direction, withScores bool) (items []resp.Reply) {
	for i := range s.len() {
		rank := s.from + i
		if d == backward {
			rank = s.to - 1 - i
		}
		name, score := z.at(rank)
		if items = append(items, resp.Bulk(name)); withScores {
			items = append(items, double(score))
		}
	}
	return items
}

func (z ranking) remove(s span, reply resp.Reply) resp.Reply {
	if s.len() == 0 {
		return reply
	}
	if s.len() == z.len() {
		z.record.remove()
		return reply
	}
	parts := [][]byte{header(kindSortedSet, 0), z.body[:z.starts[s.from]], z.body[z.starts[s.to]:]}
	return z.record.write(bytes.Join(parts, nil), reply)
}

func countRange(_ ranking, s span) resp.Reply { return resp.Int(int64(s.len())) }

func removeRange(z ranking, s span) resp.Reply { return z.remove(s, countRange(z, s)) }

// measure says whether a range is given by rank, by score or by name. Zero lets ZRANGE's options decide.
type measure uint8

const (
	byRank measure = iota + 1
	byScore
	byLex
)

// selector finds a range in a sorted set.
type selector = func(z ranking) span

// parse reads the two bounds of a range. For a backward range by score or name, first is the upper bound.
func (by measure) parse(first, last []byte, d direction) (selector, resp.Reply) {
	if by == byRank {
		return parseRanks(first, last, d)
	}
	if d == backward {
		first, last = last, first
	}
	parseBound, problem := scoreBound, "ERR min or max is not a float"
	if by == byLex {
		parseBound, problem = lexBound, "ERR min or max not valid string range item"
	}
	low, high := parseBound(first), parseBound(last)
	if low.compare == nil || high.compare == nil {
		return nil, resp.Error(problem)
	}
	return func(z ranking) span {
		from := low.search(z, low.open)
		return span{from, max(from, high.search(z, !high.open))}
	}, resp.Reply{}
}

func parseRanks(first, last []byte, d direction) (selector, resp.Reply) {
	start, ok1 := ParseInt(first)
	stop, ok2 := ParseInt(last)
	if !ok1 || !ok2 {
		return nil, errNotInteger
	}
	return func(z ranking) span {
		n, start, stop := int64(z.len()), start, stop
		if start < 0 {
			start = max(0, start+n)
		}
		if stop < 0 {
			stop += n
		}
		if stop = min(stop, n-1); start > stop {
			return span{}
		}
		return span{0, z.len()}.limit(d, start, stop-start+1)
	}, resp.Reply{}
}

// bound is one end of a range of scores or of names. The zero bound means that the argument was invalid.
type bound struct {
	compare func(name []byte, score float64) int // negative if the member is below the bound
	open    bool                                 // the bound itself is not in the range
}

// search returns the first rank whose member is not below the bound. With above, the member must be strictly above it.
func (b bound) search(z ranking, above bool) int {
	return sort.Search(z.len(), func(rank int) bool {
		order := b.compare(z.at(rank))
		return order > 0 || order == 0 && !above
	})
}

// scoreBound parses one end of a score range. As in Redis, it is less strict than parseScore: an empty text means 0.
func scoreBound(text []byte) bound {
	text, _, _ = bytes.Cut(text, []byte{0})
	text, open := bytes.CutPrefix(text, []byte("("))
	limit, _, ok := strtod(bytes.TrimLeft(text, " \t\n\v\f\r"))
	if !ok && len(text) > 0 {
		return bound{}
	}
	return bound{func(_ []byte, score float64) int { return cmp.Compare(score, limit) }, open}
}

func lexBound(text []byte) bound {
	switch {
	case string(text) == "-":
		return bound{compare: func([]byte, float64) int { return 1 }}
	case string(text) == "+":
		return bound{compare: func([]byte, float64) int { return -1 }}
	case len(text) > 0 && (text[0] == '(' || text[0] == '['):
		return bound{func(name []byte, _ float64) int { return bytes.Compare(name, text[1:]) }, text[0] == '('}
	}
	return bound{}
}

// onRange returns the parser for a command such as ZCOUNT, whose only arguments are a key and the bounds of a range.
func onRange(by measure, run func(z ranking, s span) resp.Reply) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		find, problem := by.parse(args[2], args[3], forward)
		if failed(problem) {
			return Op{}, problem
		}
		return accept(withRanking(func(z ranking) resp.Reply { return run(z, find(z)) }))
	}
}

// rangeOptions are the options of ZRANGE.
type rangeOptions struct {
	by          measure
	direction   direction
	withScores  bool
	skip, count int64
}

func (o *rangeOptions) read(args [][]byte) resp.Reply {
	var buffer [MaxWord]byte
	for ; len(args) > 0; args = args[1:] {
		switch option := string(Lower(&buffer, args[0])); {
		case option == "withscores":
			o.withScores = true
		case option == "limit" && len(args) > 2:
			var ok1, ok2 bool
			o.skip, ok1 = ParseInt(args[1])
			if o.count, ok2 = ParseInt(args[2]); !ok1 || !ok2 {
				return errNotInteger
			}
			args = args[2:]
		case option == "rev" && o.direction == 0:
			o.direction = backward
		case option == "byscore" && o.by == 0:
			o.by = byScore
		case option == "bylex" && o.by == 0:
			o.by = byLex
		default:
			return errSyntax
		}
	}
	switch o.by = cmp.Or(o.by, byRank); {
	case o.by == byRank && o.count != -1:
		return resp.Error("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
	case o.by == byLex && o.withScores:
		return resp.Error("ERR syntax error, WITHSCORES not supported in combination with BYLEX")
	case o.by == byRank:
		o.skip = 0
	}
	return resp.Reply{}
}

// parseZRange returns the parser for ZRANGE, or for an older command such as ZREVRANGEBYSCORE whose name implies by and d.
func parseZRange(by measure, d direction) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		o := rangeOptions{by: by, direction: d, count: -1}
		if problem := o.read(args[4:]); failed(problem) {
			return Op{}, problem
		}
		find, problem := o.by.parse(args[2], args[3], o.direction)
		if failed(problem) {
			return Op{}, problem
		}
		return accept(withRanking(func(z ranking) resp.Reply {
			reply := resp.Array(z.list(find(z).limit(o.direction, o.skip, o.count), o.direction, o.withScores)...)
			if o.withScores {
				reply.Type = resp.TypePairs
			}
			return reply
		}))
	}
}
