package keyop

import (
	"bytes"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// searchesWithoutIndex is how many linear searches cost about as much as building an index.
const searchesWithoutIndex = 8

// collection is a hash or a set during one run of one command. A member of a hash is a field.
type collection struct {
	record *Record
	kind   kind
	width  int      // items for each member: 2 in a hash, 1 in a set
	items  [][]byte // a removed member is nil

	searches int
	index    map[string]int // from a member to its place in items; nil during the first searches
}

// collectionCommand gets the arguments after the key.
type collectionCommand = func(c *collection, args [][]byte) resp.Reply

// on is the parser of a command on a hash or a set that takes any bytes as arguments.
func on(k kind, run collectionCommand) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		return accept(func(r *Record, _ int64) resp.Reply {
			body, problem := r.body(k)
			if failed(problem) {
				return problem
			}
			items, ok := decodeItems(body)
			c := &collection{record: r, kind: k, width: 1, items: items}
			if k == kindHash {
				c.width = 2
			}
			if !ok || len(items)%c.width != 0 || r.Exists && len(items) == 0 {
				return errUnreadable
			}
			return run(c, args[2:])
		})
	}
}

// find returns the place of a member in items.
func (c *collection) find(member []byte) (int, bool) {
	if c.searches++; c.searches <= searchesWithoutIndex {
		for i := 0; i < len(c.items); i += c.width {
			if c.items[i] != nil && bytes.Equal(c.items[i], member) {
				return i, true
			}
		}
		return 0, false
	}
	if c.index == nil {
		c.index = make(map[string]int, len(c.items)/c.width)
		for i := 0; i < len(c.items); i += c.width {
			if c.items[i] != nil {
				c.index[string(c.items[i])] = i
			}
		}
	}
	i, ok := c.index[string(member)]
	return i, ok && c.items[i] != nil
}

// put adds a member, or replaces a field's value. It reports whether the member is new.
func (c *collection) put(entry ...[]byte) bool {
	i, found := c.find(entry[0])
	if !found {
		i = len(c.items)
		c.items = append(c.items, entry...)
		if c.index != nil {
			c.index[string(entry[0])] = i
		}
	}
	copy(c.items[i:], entry)
	if c.items[i] == nil {
		c.items[i] = []byte{}
	}
	return !found
}

// save writes the collection to its record and returns reply. An empty one deletes the key.
func (c *collection) save(reply resp.Reply) resp.Reply {
	kept := c.items[:0]
	for i := 0; i < len(c.items); i += c.width {
		if c.items[i] != nil {
			kept = append(kept, c.items[i:i+c.width]...)
		}
	}
	if len(kept) == 0 {
		c.record.remove()
		return reply
	}
	return c.record.write(encodeItems(c.kind, kept), reply)
}

func removeMembers(c *collection, members [][]byte) resp.Reply {
	var removed int64
	for _, member := range members {
		if i, ok := c.find(member); ok {
			c.items[i] = nil
			removed++
		}
	}
	if removed == 0 {
		return resp.Int(0)
	}
	return c.save(resp.Int(removed))
}

func countMembers(c *collection, _ [][]byte) resp.Reply {
	return resp.Int(int64(len(c.items) / c.width))
}

func isMember(c *collection, args [][]byte) resp.Reply {
	_, ok := c.find(args[0])
	return boolean(ok)
}

func listAll(t resp.Type) collectionCommand {
	return func(c *collection, _ [][]byte) resp.Reply { return resp.Reply{Type: t, Items: bulks(c.items)} }
}

func bulks(items [][]byte) []resp.Reply {
	replies := make([]resp.Reply, len(items))
	for i, item := range items {
		replies[i] = resp.Bulk(item)
	}
	return replies
}
