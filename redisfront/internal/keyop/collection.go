package keyop

import (
	"bytes"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// memberCommand gets the arguments after the key. The first is a member, if there is any.
type memberCommand = func(d *draft, args [][]byte) resp.Reply

// onMembers is the parser of a memberCommand.
func onMembers(k kind, run memberCommand) parser {
	return func(args [][]byte) (Op, resp.Reply) { return accept(withMembers(k, args[2:], run)) }
}

func withMembers(k kind, args [][]byte, run memberCommand) runner {
	return func(r *Record, _ int64) resp.Reply {
		var first []byte
		if len(args) > 0 {
			first = args[0]
		}
		d, problem := r.openDraft(k, first)
		if failed(problem) {
			return problem
		}
		return run(d, args)
	}
}

// locate counts the members of a body, and finds one of them. It returns false if the body is damaged.
func locate(k kind, body, name []byte) (found member, count int, ok bool) {
	found.name = name
	var last byte // most members differ from the name in their length or in their last byte
	if len(name) > 0 {
		last = name[len(name)-1]
	}
	for at := 0; at < len(body); count++ {
		if size := int(body[at]); k != kindSortedSet && size < 0x80 && at+size+1 < len(body) && body[at+size+1] < 0x80 {
			// Both lengths have one byte. This is entryAt without its calls.
			end := at + 1 + size
			if k == kindHash {
				end += 1 + int(body[end])
			}
			if end <= len(body) && (size != len(name) || body[at+size] != last) {
				at = end
				continue
			}
		}
		other, _, end := entryAt(k, body, at)
		if end < 0 {
			return member{}, 0, false
		}
		if bytes.Equal(other, name) {
			found = memberAt(k, body, at)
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

// valueOf returns the command that shows the value of a member, or null.
func valueOf(show func(value []byte) resp.Reply) memberCommand {
	return func(d *draft, args [][]byte) resp.Reply {
		if m := d.find(args[0]); m.present {
			return show(m.value)
		}
		return resp.Reply{}
	}
}

// valuesOf is valueOf for several members.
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

// onAll is the parser of a command that reads all items of a collection, as Items returns them.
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
