package keyop

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// direction says whether a command walks a sorted set in ascending or descending order. Zero lets ZRANGE's REV decide.
type direction uint8

const (
	forward direction = iota + 1
	backward
)

// addOptions are the options of ZADD.
type addOptions struct{ nx, xx, gt, lt, ch, incr bool }

// read takes the options from the front of args, and returns the rest.
func (o *addOptions) read(args [][]byte) [][]byte {
	var buffer [MaxWord]byte
	for ; len(args) > 0; args = args[1:] {
		switch string(Lower(&buffer, args[0])) {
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

// parseZAdd returns the parser for ZADD or ZINCRBY. given has the options that the command's name implies.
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
		run := withMembers(kindSortedSet, args[1:], func(d *draft, names [][]byte) resp.Reply { return o.add(d, names, scores) })
		return Op{Run: run, Decides: o.nx || o.incr}, resp.Reply{}
	}
}

// add runs ZADD with these options, giving the member names[2*i] the score scores[i].
func (o addOptions) add(d *draft, names [][]byte, scores []float64) (reply resp.Reply) {
	var added, updated int64
	for i, score := range scores {
		m := d.find(names[2*i])
		if o.nx && m.present || o.xx && !m.present {
			continue
		}
		if !m.present {
			d.put(m, encodeScore(score))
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
				d.put(m, encodeScore(score))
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
	return d.save(reply)
}

// compareEntries orders two encoded entries of a sorted set by score, and then by name.
func compareEntries(a, b []byte) int {
	if order := cmp.Compare(decodeScore(a[len(a)-scoreLen:]), decodeScore(b[len(b)-scoreLen:])); order != 0 {
		return order
	}
	nameA, _ := itemAt(a, 0)
	nameB, _ := itemAt(b, 0)
	return bytes.Compare(nameA, nameB)
}

// insertions sorts new entries, and returns the offset at which each must be inserted into the encoded sorted set body.
func insertions(body []byte, entries [][]byte) []splice {
	slices.SortFunc(entries, compareEntries)
	list, at := make([]splice, len(entries)), 0
	for i, entry := range entries {
		for at < len(body) {
			_, end := itemAt(body, at)
			if compareEntries(entry, body[at:end+scoreLen]) < 0 {
				break
			}
			at = end + scoreLen
		}
		list[i] = splice{at, at, entry}
	}
	return list
}

func showScore(stored []byte) resp.Reply { return double(decodeScore(stored)) }

// inOrder wraps a command that depends on the order of a sorted set. It first encodes any pending edits, so that
// run finds all members in order in the stored bytes.
func inOrder(args [][]byte, run memberCommand) runner {
	unordered := withMembers(kindSortedSet, args, run)
	return func(r *Record, now int64) resp.Reply {
		r.Flush()
		return unordered(r, now)
	}
}

func parseZRank(towards direction) parser {
	rank := func(d *draft, args [][]byte) resp.Reply {
		m := d.find(args[0])
		if !m.present {
			return resp.Reply{}
		}
		_, before, _ := locate(kindSortedSet, d.body[:m.place], new(sketches), nil)
		if towards == backward {
			before = d.count - 1 - before
		}
		return resp.Int(int64(before))
	}
	return func(args [][]byte) (Op, resp.Reply) { return accept(inOrder(args[2:], rank)) }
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
