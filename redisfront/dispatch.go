package redisfront

import (
	"bytes"
	"slices"
	"time"

	"github.com/peercache/peercache/redisfront/internal/keyop"
	"github.com/peercache/peercache/redisfront/internal/keyspace"
	"github.com/peercache/peercache/redisfront/internal/resp"
)

// maxFills is how many commands that fill a collection may wait in a pipeline, because each batch moves the whole value.
const maxFills = 8 * keyspace.Width

// pipeline has the commands of a connection that are read and not answered yet.
type pipeline struct {
	batch   keyspace.Batch
	slots   []slot
	inBlock bool // EXEC runs, and collects the slots
}

// slot is the place of a command among the replies.
type slot struct {
	reply    resp.Reply // if it has no steps
	from, to int        // its steps in the batch
	join     joiner     // nil: the reply is that of its one step
}

// dispatch checks a command in the order of Redis, and then runs or queues it.
func (c *conn) dispatch(args [][]byte) {
	cmd := c.lookup(args[0])
	sharesWait := cmd != nil && cmd.flags&changesNames != 0 && cmd.accepts(len(args))
	if !sharesWait && !c.confirmChanges() {
		return
	}
	var problem resp.Reply
	if cmd == nil {
		problem = c.unknown(args)
	} else if cmd.subs != nil && len(args) > 1 {
		problem = c.checkSubcommand(cmd, args)
	}
	switch {
	case failed(problem):
		c.refuse(problem)
	case cmd.flags&fromHTTP != 0: // a web page can make a browser post commands to any port, so nothing else may run
		c.blame(closedHTTP)
		c.p.reset()
		c.quit = true
	case !cmd.accepts(len(args)) && cmd.name == "exec":
		c.endBlock()
		c.reply(resp.Error("EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command"))
	case !cmd.accepts(len(args)):
		c.refuse(keyop.WrongArity(cmd.name))
	case c.in.Guest && cmd.flags&forGuests == 0:
		c.refuse(errNoAuth)
	case !cmd.isServed():
		c.refuse(c.notServed(string(args[0]), cmd.refused))
	case c.sub != nil && c.answersAsSubscriber(cmd, args):
	case c.block != nil && cmd.flags&unqueued == 0:
		c.enqueue(cmd, args)
	default:
		c.execute(cmd, args)
	}
	most := keyspace.Width // bounds the memory of the replies
	if cmd != nil && cmd.flags&fills != 0 {
		most = maxFills
	}
	if len(c.p.slots) >= most {
		c.finish()
	}
}

func (c *conn) execute(cmd *command, args [][]byte) {
	if cmd.flags&usesKeys != 0 || cmd.add != nil && cmd.flags&changesNames == 0 {
		c.agreement.awaitFirstQuorum()
	}
	if cmd.add != nil {
		cmd.add(c, args)
		return
	}
	if !c.p.inBlock || cmd.flags&usesKeys != 0 {
		c.barrier()
	}
	c.reply(cmd.run(c, args))
}

// oneKey returns the function that adds a command of package keyop.
func oneKey(cmd keyop.Command) func(*conn, [][]byte) {
	var always keyspace.Kind
	switch cmd.Name {
	case "setnx", "hsetnx", "incr", "decr", "incrby", "decrby", "hincrby", "incrbyfloat", "hincrbyfloat":
		always = keyspace.Decides
	case "getdel":
		always = keyspace.Removes
	}
	return func(c *conn, args [][]byte) {
		op, problem := cmd.Parse(args)
		if failed(problem) {
			c.reply(problem)
			return
		}
		kind := always
		if op.Decides || op.Access == keyop.Edits && cmd.Name == "set" && hasOption(args[3:], "nx") {
			kind = keyspace.Decides
		}
		c.addStep(op, kind|kindBySize(args))
	}
}

// kindBySize gives a large value a write of its own. In a shared write the next command could
// replace it, and its client would not learn that it is over the cache's limit.
func kindBySize(args [][]byte) keyspace.Kind {
	const large = 16 << 10
	for _, arg := range args {
		if len(arg) > large {
			return keyspace.Alone
		}
	}
	return 0
}

func hasOption(args [][]byte, option string) bool {
	return slices.ContainsFunc(args, func(arg []byte) bool { return bytes.EqualFold(arg, []byte(option)) })
}

func (c *conn) database() keyspace.Database { return c.databases[c.db]() }

// addStep adds a command whose reply is that of one step.
func (c *conn) addStep(op keyop.Op, kind keyspace.Kind) {
	at := len(c.p.batch.Steps)
	c.p.batch.Add(c.database(), op, kind)
	c.p.slots = append(c.p.slots, slot{from: at, to: at + 1})
}

// reply answers a command after all before it.
func (c *conn) reply(r resp.Reply) {
	if len(c.p.slots) == 0 && !c.p.inBlock {
		c.write(&r)
		c.p.reset()
		return
	}
	if c.p.inBlock && !c.p.batch.Hold(r.Size()) {
		r = c.noMemory()
	}
	c.p.slots = append(c.p.slots, slot{reply: r})
}

// refuse answers a command that cannot run. After that, EXEC runs nothing of its block.
func (c *conn) refuse(r resp.Reply) {
	if c.block != nil {
		c.endBlock()
		c.block = &block{spoiled: true}
	}
	c.reply(r)
}

// barrier runs all commands so far.
func (c *conn) barrier() {
	if c.p.inBlock {
		c.p.batch.Run(true)
	} else {
		c.finish()
	}
}

// finish runs and answers all commands so far.
func (c *conn) finish() {
	c.p.batch.Run(false)
	for i := range c.p.slots {
		r := c.resolve(&c.p.slots[i])
		c.write(&r)
	}
	c.p.reset()
}

func (c *conn) write(r *resp.Reply) {
	if failed(*r) {
		c.counts.errorReplies.Add(1)
	}
	c.out.Write(r)
}

// resolve returns the reply of a command whose steps have run.
func (c *conn) resolve(s *slot) resp.Reply {
	if s.from == s.to {
		return s.reply
	}
	steps := c.p.batch.Steps[s.from:s.to]
	if problem := c.check(steps); failed(problem) {
		return problem
	}
	if s.join == nil {
		return steps[0].Reply
	}
	return s.join(resp.Reply{}, steps)
}

// check notes the dropped writes, deletions and misses among steps that have run. It returns their first error, or null.
func (c *conn) check(steps []keyspace.Step) (problem resp.Reply) {
	for i := range steps {
		switch s := &steps[i]; {
		case s.Dropped:
			c.noteDropped(s)
		case s.RemovedProtected():
			c.rewrites.noteDeletion(s.CacheName(), s.KeyHash(), time.Now())
		case s.MissedProtected():
			c.lastMiss = s.KeyHash()
		case failed(problem):
		case s.Err != nil:
			problem = c.failure(s.Err)
		case failed(s.Reply):
			if problem = s.Reply; bytes.HasPrefix(problem.Bytes, []byte("TOOLARGE ")) {
				c.count(causeTooLarge)
			}
		}
	}
	return problem
}

func (p *pipeline) reset() {
	p.batch.Reset()
	p.forgetSlots()
}

func (p *pipeline) forgetSlots() {
	clear(p.slots)
	if p.slots = p.slots[:0]; cap(p.slots) > 16*keyspace.Width {
		p.slots = nil
	}
}
