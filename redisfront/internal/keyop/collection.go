package keyop

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// fewMembers is how many members can be compared in the time of one look into a map.
const fewMembers = 4

// collection is a hash, a set or a sorted set during one run of a command that names its members. One
// pass over the stored bytes finds these. The others are never decoded, and a write copies them as they are.
type collection struct {
	record *Record
	kind   kind
	body   []byte
	count  int // of the stored members

	named []member       // each only once, in the order of the command
	index map[string]int // from a name to its place in named; nil if there are few
}

// member is a member that a command names. A member of a hash is a field.
type member struct {
	name     []byte
	value    []byte // of a field, or the stored form of a score
	from, to int    // its place in the body; to is 0 if it is not stored

	present, changed bool
}

// memberCommand gets the arguments after the key.
type memberCommand = func(c *collection, args [][]byte) resp.Reply

// onMembers is the parser of a command whose first argument after the key is a member, and then each stride'th.
func onMembers(k kind, stride int, run memberCommand) parser {
	return func(args [][]byte) (Op, resp.Reply) { return accept(withMembers(k, args[2:], stride, run)) }
}

func withMembers(k kind, args [][]byte, stride int, run memberCommand) runner {
	return func(r *Record, _ int64) resp.Reply {
		body, problem := r.body(k)
		if failed(problem) {
			return problem
		}
		c := &collection{record: r, kind: k, body: body}
		if len(args) > fewMembers*stride {
			c.index = make(map[string]int, len(args)/stride)
		}
		for i := 0; i < len(args); i += stride {
			c.name(args[i])
		}
		if !c.locate() || r.Exists && c.count == 0 {
			return errUnreadable
		}
		return run(c, args)
	}
}

func (c *collection) name(name []byte) {
	if c.member(name) != nil {
		return
	}
	if c.index != nil {
		c.index[string(name)] = len(c.named)
	}
	c.named = append(c.named, member{name: name})
}

// member returns nil if the command has not named it.
func (c *collection) member(name []byte) *member {
	if c.index != nil {
		if i, ok := c.index[string(name)]; ok {
			return &c.named[i]
		}
		return nil
	}
	for i := range c.named {
		if bytes.Equal(c.named[i].name, name) {
			return &c.named[i]
		}
	}
	return nil
}

// locate finds the named members and counts all. It returns false if the body is damaged.
func (c *collection) locate() bool {
	// Most members differ from all named ones in their length or in their last byte.
	var wanted [256]bool
	for i := range c.named {
		wanted[sketch(c.named[i].name)] = true
	}
	body, k, count := c.body, c.kind, 0
	for at := 0; at < len(body); count++ {
		name, value, end := []byte(nil), []byte(nil), 0
		if size := int(body[at]); k != kindSortedSet && size < 0x80 && at+size+1 < len(body) && body[at+size+1] < 0x80 {
			// Both lengths have one byte. This is entryAt without its calls.
			name, end = body[at+1:at+1+size], at+1+size
			if k == kindHash {
				end += 1 + int(body[end])
			}
			if end <= len(body) && !wanted[sketch(name)] {
				at = end
				continue
			}
		}
		if name, value, end = entryAt(k, body, at); end < 0 {
			return false
		}
		if m := c.member(name); m != nil {
			m.value, m.from, m.to, m.present = value, at, end, true
		}
		at = end
	}
	c.count = count
	return true
}

func sketch(name []byte) byte {
	if len(name) < 2 {
		return 0
	}
	return byte(len(name))<<4 + name[len(name)-1] + name[len(name)-2]*13
}

// put adds a member, or replaces its value. It reports whether the member is new.
func (m *member) put(value []byte) bool {
	isNew := !m.present
	m.value, m.present, m.changed = value, true, true
	return isNew
}

// splice replaces a part of the body with a member, or with nothing.
type splice struct {
	from, to int
	with     *member
}

// splices returns the changes in the order of their places. New members go to the end, but in a sorted set.
func (c *collection) splices() (list []splice) {
	var sorted []*member
	for i := range c.named {
		switch m := &c.named[i]; {
		case !m.changed:
		case !m.present:
			list = append(list, splice{m.from, m.to, nil})
		case c.kind == kindSortedSet:
			list, sorted = append(list, splice{m.from, m.to, nil}), append(sorted, m)
		case m.to == 0:
			list = append(list, splice{len(c.body), len(c.body), m})
		default:
			list = append(list, splice{m.from, m.to, m})
		}
	}
	list = append(list, insertions(c.body, sorted)...)
	slices.SortStableFunc(list, func(a, b splice) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return list
}

// save writes the collection to its record and returns reply. An empty one deletes the key.
func (c *collection) save(reply resp.Reply) resp.Reply {
	var parts [][]byte
	at := 0
	for _, s := range c.splices() {
		if parts, at = append(parts, c.body[at:s.from]), s.to; s.with != nil {
			parts = append(parts, encodeEntry(c.kind, s.with.name, s.with.value))
		}
	}
	return c.record.writeBody(c.kind, append(parts, c.body[at:]), reply)
}

// writeBody stores a collection whose body has these parts. An empty one deletes the key.
func (r *Record) writeBody(k kind, parts [][]byte, reply resp.Reply) resp.Reply {
	stored := bytes.Join(slices.Insert(parts, 0, header(k, 0)), nil) // unlike make, it does not clear the memory first
	if len(stored) == headerLen {
		r.remove()
		return reply
	}
	return r.write(stored, reply)
}

func removeMembers(c *collection, _ [][]byte) resp.Reply {
	var removed int64
	for i := range c.named {
		if m := &c.named[i]; m.present {
			m.present, m.changed = false, true
			removed++
		}
	}
	if removed == 0 {
		return resp.Int(0)
	}
	return c.save(resp.Int(removed))
}

func countMembers(c *collection, _ [][]byte) resp.Reply { return resp.Int(int64(c.count)) }

func isMember(c *collection, _ [][]byte) resp.Reply { return boolean(c.named[0].present) }

// valueOf returns the command that shows the value of a member, or null.
func valueOf(show func(value []byte) resp.Reply) memberCommand {
	return func(c *collection, args [][]byte) resp.Reply {
		if m := c.member(args[0]); m.present {
			return show(m.value)
		}
		return resp.Reply{}
	}
}

// valuesOf is valueOf for several members.
func valuesOf(show func(value []byte) resp.Reply) memberCommand {
	one := valueOf(show)
	return func(c *collection, names [][]byte) resp.Reply {
		values := make([]resp.Reply, len(names))
		for i := range names {
			values[i] = one(c, names[i:])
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
