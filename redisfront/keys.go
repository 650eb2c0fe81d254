package redisfront

import (
	"fmt"
	"slices"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// keysAtATime is how many keys of a multi-key command are put into the batch at once, because a batch step takes far
// more memory than its key.
const keysAtATime = 1024

// spread describes a multi-key command, such as DEL or MSET, that applies the same operation to each of its keys.
type spread struct {
	stride int // the number of arguments per key, including the key
	op     func(name []byte, args [][]byte) keyop.Op
	kind   keyspace.Kind
	join   joiner
}

// joiner merges the replies for some keys of a multi-key command into its total reply, which starts as the zero Reply.
type joiner func(total resp.Reply, steps []keyspace.Step) resp.Reply

func (s spread) add(c *conn, args [][]byte) {
	name, args := args[0], args[1:]
	switch {
	case len(args)%s.stride != 0:
		c.reply(keyop.WrongArity(word(name)))
	case len(args) == s.stride || c.p.inBlock:
		from := s.addSteps(c, name, args)
		c.p.slots = append(c.p.slots, slot{from: from, to: len(c.p.batch.Steps), join: s.join})
	default:
		c.barrier()
		c.reply(s.run(c, name, args))
	}
}

// addSteps queues one batch step for each key in args, and returns the index of the first new step.
func (s spread) addSteps(c *conn, name []byte, args [][]byte) int {
	from, d := len(c.p.batch.Steps), c.database()
	for one := range slices.Chunk(args, s.stride) {
		c.p.batch.Add(d, s.op(name, one), s.kind|kindBySize(one))
	}
	return from
}

// run executes a multi-key command at once, in chunks of keysAtATime keys, and stops at the first chunk that fails.
// The caller must have run all earlier commands.
func (s spread) run(c *conn, name []byte, args [][]byte) (total resp.Reply) {
	b, size := &c.p.batch, 0
	for part := range slices.Chunk(args, keysAtATime*s.stride) {
		from, items := s.addSteps(c, name, part), len(total.Items)
		b.Run(false)
		problem := c.check(b.Steps[from:])
		total = s.join(total, b.Steps[from:])
		b.Truncate(from)
		added := resp.Array(total.Items[items:]...)
		switch size += added.Size(); {
		case failed(problem):
			return problem
		case size > c.o.MaxCommand:
			return c.replyTooLarge()
		case len(part) < len(args) && !b.Hold(added.Size()):
			return c.noMemory()
		}
	}
	return total
}

func (s *Server) replyTooLarge() resp.Reply {
	return s.tooLarge(fmt.Sprintf("a reply may have %d bytes", s.o.MaxCommand))
}

// opOf parses a command that is known to be valid, and returns its Op.
func opOf(args ...[]byte) keyop.Op {
	op, _ := keyop.Parse(args)
	return op
}

func sameCommand(name []byte, args [][]byte) keyop.Op { return opOf(name, args[0]) }

func setString(_ []byte, args [][]byte) keyop.Op { return opOf([]byte("set"), args[0], args[1]) }

func getString(_ []byte, args [][]byte) keyop.Op { return keyop.Op{Key: args[0], Run: keyop.GetString} }

func sum(total resp.Reply, steps []keyspace.Step) resp.Reply {
	for i := range steps {
		total.Int += steps[i].Reply.Int
	}
	return resp.Int(total.Int)
}

func list(total resp.Reply, steps []keyspace.Step) resp.Reply {
	items := slices.Grow(total.Items, len(steps))
	for i := range steps {
		items = append(items, steps[i].Reply)
	}
	return resp.Array(items...)
}

func allOK(resp.Reply, []keyspace.Step) resp.Reply { return replyOK }

// addMemory implements MEMORY. MEMORY USAGE returns the bytes that one copy of a key is charged to a node's memory,
// not counting its tags.
func (c *conn) addMemory(args [][]byte) {
	if word(args[1]) == "help" {
		c.reply(help("MEMORY", "USAGE <key> [SAMPLES <count>]"))
		return
	}
	for option := range slices.Chunk(args[3:], 2) { // SAMPLES is validated but ignored, because the size is exact
		if word(option[0]) != "samples" || len(option) < 2 {
			c.reply(errSyntax)
			return
		}
		if count, ok := keyop.ParseInt(option[1]); !ok {
			c.reply(errInteger)
			return
		} else if count < 0 {
			c.reply(errSyntax)
			return
		}
	}
	key := args[2]
	besideValue := cache.Overhead + len(key) - len(c.database().Find(key).Prefix)
	c.addStep(keyop.Op{Key: key, Run: func(r *keyop.Record, _ int64) resp.Reply {
		if !r.Exists {
			return resp.Reply{}
		}
		return resp.Int(int64(besideValue + r.Size()))
	}}, 0)
}
