package keyop

import (
	"maps"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// Command describes a command on one key.
type Command struct {
	Name string // in lower case
	// Arity counts the name too. -N means at least N.
	Arity int
	// Access is the most that the command needs. An Op may need less.
	Access Access

	// parse gets all arguments, the name first. It returns an Op without its Key, or an error.
	// An Op whose Access is zero gets the command's.
	parse parser
}

type (
	parser = func(args [][]byte) (Op, resp.Reply)
	runner = func(r *Record, now int64) resp.Reply
)

// commands never changes.
var commands = byName([]Command{
	{"get", 2, Reads, plain(get)},
	{"set", -3, Edits, parseSet},
	{"setex", 4, Overwrites, parseSetFor("setex", seconds)},
	{"psetex", 4, Overwrites, parseSetFor("psetex", milliseconds)},
	{"setnx", 3, Edits, parseSetNX},
	{"getset", 3, Edits, parseGetSet},
	{"getdel", 2, Edits, plain(getDel)},
	{"getex", -2, Edits, parseGetEx},
	{"getrange", 4, Reads, parseGetRange},
	{"substr", 4, Reads, parseGetRange},
	{"setrange", 4, Edits, parseSetRange},
	{"strlen", 2, Reads, plain(strLen)},
	{"append", 3, Edits, with(appendText)},
	{"incr", 2, Edits, plain(add(1))},
	{"decr", 2, Edits, plain(add(-1))},
	{"incrby", 3, Edits, parseAdd(1)},
	{"decrby", 3, Edits, parseAdd(-1)},

	// Redis takes several keys for these four. The caller makes one command for each.
	{"del", 2, Edits, plain(del)},
	{"unlink", 2, Edits, plain(del)},
	{"exists", 2, Reads, plain(exists)},
	{"touch", 2, Reads, plain(exists)},
	{"type", 2, Reads, plain(typeName)},

	{"expire", -3, Edits, parseExpire("expire", seconds)},
	{"pexpire", -3, Edits, parseExpire("pexpire", milliseconds)},
	{"expireat", -3, Edits, parseExpire("expireat", unixSeconds)},
	{"pexpireat", -3, Edits, parseExpire("pexpireat", unixMilliseconds)},
	{"persist", 2, Edits, plain(persist)},
	{"ttl", 2, ReadsExpiry, plain(ttl(seconds))},
	{"pttl", 2, ReadsExpiry, plain(ttl(milliseconds))},
	{"expiretime", 2, ReadsExpiry, plain(ttl(unixSeconds))},
	{"pexpiretime", 2, ReadsExpiry, plain(ttl(unixMilliseconds))},

	{"hset", -4, Edits, pairs("hset", on(kindHash, hSet))},
	{"hmset", -4, Edits, pairs("hmset", on(kindHash, hMSet))},
	{"hsetnx", 4, Edits, on(kindHash, hSetNX)},
	{"hincrby", 4, Edits, parseHIncrBy},
	{"hdel", -3, Edits, on(kindHash, removeMembers)},
	{"hget", 3, Reads, on(kindHash, hGet)},
	{"hmget", -3, Reads, on(kindHash, hMGet)},
	{"hgetall", 2, Reads, on(kindHash, listAll(resp.TypeMap))},
	{"hkeys", 2, Reads, on(kindHash, hColumn(0))},
	{"hvals", 2, Reads, on(kindHash, hColumn(1))},
	{"hlen", 2, Reads, on(kindHash, countMembers)},
	{"hexists", 3, Reads, on(kindHash, isMember)},
	{"hscan", -3, Reads, parseScan(kindHash)},

	{"sadd", -3, Edits, on(kindSet, sAdd)},
	{"srem", -3, Edits, on(kindSet, removeMembers)},
	{"smembers", 2, Reads, on(kindSet, listAll(resp.TypeSet))},
	{"sismember", 3, Reads, on(kindSet, isMember)},
	{"scard", 2, Reads, on(kindSet, countMembers)},
	{"srandmember", -2, Reads, parseSRandMember},
	{"sscan", -3, Reads, parseScan(kindSet)},
})

func byName(list []Command) map[string]Command {
	named := make(map[string]Command, len(list))
	for _, c := range list {
		named[c.Name] = c
	}
	return named
}

// Names returns the names of all commands, sorted.
func Names() []string { return slices.Sorted(maps.Keys(commands)) }

// Lookup finds a command by its name in any case.
func Lookup(name []byte) (Command, bool) {
	var buffer [maxWord]byte
	c, ok := commands[string(lower(&buffer, name))]
	return c, ok
}

// Accepts reports whether the command takes n arguments, its name included.
func (c Command) Accepts(n int) bool {
	return n == c.Arity || c.Arity < 0 && n >= -c.Arity
}

// Parse checks a command, whose name is args[0]. It returns an Op, or else a reply of the type
// resp.TypeError. The Op, its replies and the record keep parts of args, so args must not change.
func Parse(args [][]byte) (Op, resp.Reply) {
	if len(args) == 0 {
		return Op{}, errUnknown
	}
	c, ok := Lookup(args[0])
	if !ok {
		return Op{}, errUnknown
	}
	if !c.Accepts(len(args)) {
		return Op{}, WrongArity(c.Name)
	}
	op, problem := c.parse(args)
	if failed(problem) {
		return Op{}, problem
	}
	op.Key = args[1]
	if op.Access == Reads {
		op.Access = c.Access
	}
	return op, resp.Reply{}
}

func accept(run runner) (Op, resp.Reply) { return Op{Run: run}, resp.Reply{} }

// plain is the parser of a command that has only its key.
func plain(run runner) parser {
	return func([][]byte) (Op, resp.Reply) { return accept(run) }
}

// with is the parser of a command that has one value after its key.
func with(run func(r *Record, value []byte) resp.Reply) parser {
	return func(args [][]byte) (Op, resp.Reply) {
		value := args[2]
		return accept(func(r *Record, _ int64) resp.Reply { return run(r, value) })
	}
}
