package keyop

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// direction is that of a command on a sorted set. The zero direction leaves the choice to an option.
type direction uint8

const (
	forward direction = iota + 1
	backward
)

// addOptions are the options of ZADD.
type addOptions struct{ nx, xx, gt, lt, ch, incr bool }

// read takes the options from the front of args, and returns the rest.
func (o *addOptions) read(args [][]byte) [][]byte {
	var buffer [maxWord]byte
	for ; len(args) > 0; args = args[1:] {
		switch string(lower(&buffer, args[0])) {
		case "nx":
			o.nx = true
		case "xx":
			o.xx = true
		case "gt":
			o.gt = true
		case "lt":
			o.lt = true
		case "ch":
			o.ch = true
		case "incr":
			o.incr = true
		default:
			return args
		}
	}
	return nil
}

// parseZAdd is the parser of ZADD and ZINCRBY.
func parseZAdd(given addOptions) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		o := given
		args = o.read(args[2:])
		switch {
		case len(args) == 0 || len(args)%2 != 0:
			return Op{}, errSyntax
		case o.nx && o.xx:
			return Op{}, resp.Error("ERR XX and NX options at the same time are not compatible")
		case o.nx && (o.gt || o.lt) || o.gt && o.lt:
			return Op{}, resp.Error("ERR GT, LT, and/or NX options at the same time are not compatible")
		case o.incr && len(args) > 2:
			return Op{}, resp.Error("ERR INCR option supports a single increment-element pair")
		}
		scores := make([]float64, len(args)/2)
		for i := range scores {
			var ok bool
			if scores[i], ok = parseScore(args[2*i]); !ok {
				return Op{}, errNotFloat
			}
		}
		run := withMembers(kindSortedSet, args[1:], 2, func(c *collection, names [][]byte) resp.Reply { return o.add(c, names, scores) })
		return Op{Run: run, Decides: o.nx || o.incr}, resp.Reply{}
	}
}

// add gives names[2*i] the score scores[i].
func (o addOptions) add(c *collection, names [][]byte, scores []float64) (reply resp.Reply) {
	var added, updated int64
	for i, score := range scores {
		m := c.member(names[2*i])
		if o.nx && m.present || o.xx && !m.present {
			continue
		}
		if !m.present {
			m.put(encodeScore(score))
			added++
		} else {
			old := decodeScore(m.value)
			if o.incr {
				score += old
			}
			switch {
			case math.IsNaN(score):
				return resp.Error("ERR resulting score is not a number (NaN)")
			case o.gt && score <= old || o.lt && score >= old:
				continue
			case score != old:
				m.put(encodeScore(score))
				updated++
			}
		}
		if o.incr {
			reply = double(score)
		}
	}
	switch {
	case o.incr:
	case o.ch:
		reply = resp.Int(added + updated)
	default:
		reply = resp.Int(added)
	}
	if added+updated == 0 {
		return reply
	}
	return c.save(reply)
}

// compareTo orders a member of a sorted set and a stored one.
func (m *member) compareTo(name, score []byte) int {
	if order := cmp.Compare(decodeScore(m.value), decodeScore(score)); order != 0 {
		return order
	}
	return bytes.Compare(m.name, name)
}

// insertions returns where members belong in the body of a sorted set.
func insertions(body []byte, members []*member) (list []splice) {
	slices.SortFunc(members, func(a, b *member) int { return a.compareTo(b.name, b.value) })
	at := 0
	for _, m := range members {
		for at < len(body) {
			name, score, end := entryAt(kindSortedSet, body, at)
			if m.compareTo(name, score) < 0 {
				break
			}
			at = end
		}
		list = append(list, splice{at, at, m})
	}
	return list
}

func showScore(stored []byte) resp.Reply { return double(decodeScore(stored)) }

func zRank(d direction) memberCommand {
	return func(c *collection, _ [][]byte) resp.Reply {
		m := &c.named[0]
		if !m.present {
			return resp.Reply{}
		}
		before, _ := countEntries(kindSortedSet, c.body[:m.from])
		if d == backward {
			before = c.count - 1 - before
		}
		return resp.Int(int64(before))
	}
}

func parseZPop(d direction) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		count, shape := int64(1), resp.TypeArray
		if len(args) > 3 {
			return Op{}, errSyntax
		}
		if len(args) == 3 {
			var ok bool
			if count, ok = ParseInt(args[2]); !ok || count < 0 {
				return Op{}, resp.Error("ERR value is out of range, must be positive")
			}
			shape = resp.TypePairs
		}
		return accept(withRanking(func(z ranking) resp.Reply {
			popped := span{0, z.len()}.limit(d, 0, count)
			return z.remove(popped, resp.Reply{Type: shape, Items: z.list(popped, d, true)})
		}))
	}
}
