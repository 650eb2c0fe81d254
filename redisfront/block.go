package redisfront

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
	"github.com/peercache/peercache/redisfront/internal/script"
)

// argCost is about what an argument takes in a block and in its batch, beside its bytes.
const argCost = 128

// block has the commands between MULTI and EXEC.
type block struct {
	queued  []queued
	size    int  // reserved in the connection's memory
	spoiled bool // a command was refused
	scripts script.Block
}

type queued struct {
	cmd  *command
	args [][]byte
}

func (c *conn) multi([][]byte) resp.Reply {
	if c.block != nil {
		return resp.Error("ERR MULTI calls can not be nested")
	}
	c.block = new(block)
	return replyOK
}

func (c *conn) enqueue(cmd *command, args [][]byte) {
	size := 0
	for _, arg := range args {
		size += len(arg) + argCost
	}
	switch b := c.block; {
	case b.spoiled:
		c.reply(replyQueued)
	case c.watch != nil && !c.watch.hasFailed() && !c.watch.allows(c.db, cmd, args):
		c.refuse(c.refuseWatch(c.watch.whyNot()))
	case b.size+size > c.o.MaxCommand:
		c.refuse(c.tooLarge(fmt.Sprintf("a MULTI block may have %d bytes, and each argument counts %d more", c.o.MaxCommand, argCost)))
	case !c.memory.Take(size):
		c.refuse(c.noMemory())
	default:
		kept := make([][]byte, len(args)) // args are a part of the read buffer
		for i, arg := range args {
			kept[i] = bytes.Clone(arg)
		}
		b.queued, b.size = append(b.queued, queued{cmd, kept}), b.size+size
		c.reply(replyQueued)
	}
}

// endBlock ends a WATCH too.
func (c *conn) endBlock() {
	c.watch = nil
	if c.block != nil {
		c.memory.Give(c.block.size)
		c.block = nil
	}
}

func (c *conn) discard([][]byte) resp.Reply {
	if c.block == nil {
		return resp.Error("ERR DISCARD without MULTI")
	}
	c.endBlock()
	return replyOK
}

// exec runs all commands of a key as one read or one write. A command with usesKeys, or an MSETNX
// of several keys, divides the block into two.
func (c *conn) exec([][]byte) resp.Reply {
	if c.block == nil {
		return resp.Error("ERR EXEC without MULTI")
	}
	defer c.endBlock()
	if c.block.spoiled {
		return resp.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	watch := c.watch // the block may have an UNWATCH
	if watch != nil && watch.hasFailed() {
		if watch.mayGuard(c.db, c.block.queued) {
			return resp.Error("EXECABORT Transaction discarded because the WATCH of its key has failed.")
		}
		watch = nil
	}
	c.p.inBlock = true
	defer func() {
		c.p.forgetSlots()
		c.p.inBlock = false
	}()
	c.p.batch.Steps = slices.Grow(c.p.batch.Steps, len(c.block.queued))
	c.p.slots = slices.Grow(c.p.slots, len(c.block.queued))
	for _, q := range c.block.queued {
		c.execute(q.cmd, q.args)
	}
	if watch == nil {
		c.barrier()
	} else if reply, ran := c.runWatched(watch); !ran {
		return reply
	}
	replies := make([]resp.Reply, len(c.p.slots))
	for i := range replies {
		if replies[i] = c.resolve(&c.p.slots[i]); failed(replies[i]) {
			c.counts.errorReplies.Add(1)
		}
	}
	return resp.Array(replies...)
}
