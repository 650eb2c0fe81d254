package keyop

import (
	"math"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// memberCommand runs a command on a hash, set or sorted set. args are the arguments after the key. It may look up only
// members that args names, because the others may not be indexed.
type memberCommand = func(d *draft, args [][]byte) resp.Reply

// onMembers returns the parser for a command that runs on individual members of a collection of kind k.
func onMembers(k kind, run memberCommand) parser {
	return func(args [][]byte) (Op, resp.Reply) { return accept(withMembers(k, args[2:], run)) }
}

func withMembers(k kind, args [][]byte, run memberCommand) runner {
	return func(r *Record, _ int64) resp.Reply {
		d, problem := r.openDraft(k, args)
		if failed(problem) {
			return problem
		}
		return run(d, args)
	}
}

// sketches is a Bloom filter of member names, with a single one-byte hash. It may give false positives.
type sketches [256]bool

// sketch is a cheap one-byte hash of a member's name. It uses the length and the last two bytes, where most names differ.
func sketch(name []byte) byte {
	if len(name) < 2 {
		return 0
	}
	return byte(len(name))<<4 + name[len(name)-1] + name[len(name)-2]*13
}

// locate counts the members of an encoded collection, and appends to found the offsets of those whose names pass the
// filter wanted. It returns false if the encoding is damaged.
func locate(k kind, body []byte, wanted *sketches, found []int32) (_ []int32, count int, ok bool) {
	for at := 0; at < len(body); count++ {
		var name []byte
		var end int
		if size := int(body[at]); size < 0x80 && at+size+scoreLen < len(body) && (k != kindHash || body[at+size+1] < 0x80) {
			// This is entryAt inlined, as a fast path for an entry whose lengths each fit into one byte.
			name, end = body[at+1:at+1+size], at+1+size
			switch {
			case k == kindHash:
				end += 1 + int(body[end])
			case k == kindSortedSet && math.IsNaN(decodeScore(body[end:])):
				end = -1
			case k == kindSortedSet:
				end += scoreLen
			}
		} else {
			name, _, end = entryAt(k, body, at)
		}
		if end < 0 || end > len(body) {
			return nil, 0, false
		}
		if wanted[sketch(name)] {
			found = append(found, int32(at))
		}
		at = end
	}
	return found, count, true
}

func memberAt(k kind, body []byte, at int) member {
	name, value, end := entryAt(k, body, at)
	return member{name: name, value: value, entry: body[at:end], place: at, present: true}
}

func removeMembers(d *draft, names [][]byte) resp.Reply {
	before := d.count
	for _, name := range names {
		if m := d.find(name); m.present {
			d.remove(m)
		}
	}
	if d.count == before {
		return resp.Int(0)
	}
	return d.save(resp.Int(int64(before - d.count)))
}

func countMembers(d *draft, _ [][]byte) resp.Reply { return resp.Int(int64(d.count)) }

func isMember(d *draft, args [][]byte) resp.Reply { return boolean(d.find(args[0]).present) }

// valueOf returns a command such as HGET, which replies with one member's value as show formats it, or with null.
func valueOf(show func(value []byte) resp.Reply) memberCommand {
	return func(d *draft, args [][]byte) resp.Reply {
		if m := d.find(args[0]); m.present {
			return show(m.value)
		}
		return resp.Reply{}
	}
}

// valuesOf is like valueOf for a command such as HMGET, which replies with an array of several members' values.
func valuesOf(show func(value []byte) resp.Reply) memberCommand {
	one := valueOf(show)
	return func(d *draft, names [][]byte) resp.Reply {
		values := make([]resp.Reply, len(names))
		for i := range names {
			values[i] = one(d, names[i:])
		}
		return resp.Array(values...)
	}
}

// onAll returns the parser for a command that reads a whole collection. run gets the items as Items returns them.
func onAll(k kind, run func(items, args [][]byte) resp.Reply) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		return accept(func(r *Record, _ int64) resp.Reply {
			if _, problem := r.body(k); failed(problem) {
				return problem
			}
			if !r.Exists {
				return run(nil, args[2:])
			}
			items, ok := Items(r.Stored)
			if !ok {
				return errUnreadable
			}
			return run(items, args[2:])
		})
	}
}

func listAll(t resp.Type) func(items, _ [][]byte) resp.Reply {
	return func(items, _ [][]byte) resp.Reply { return resp.Reply{Type: t, Items: bulks(items)} }
}

func bulks(items [][]byte) []resp.Reply {
	replies := make([]resp.Reply, len(items))
	for i, item := range items {
		replies[i] = resp.Bulk(item)
	}
	return replies
}
