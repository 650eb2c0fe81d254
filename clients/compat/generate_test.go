package compat

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

type command struct {
	args []string
	// like is the command whose reply this one returns, in upper case. For a script that is its last call.
	like string
}

func newCommand(args ...string) command { return command{args, strings.ToUpper(args[0])} }

// String returns the command as redis-cli reads it.
func (c command) String() string {
	quoted := make([]string, len(c.args))
	for i, arg := range c.args {
		if quoted[i] = strconv.QuoteToASCII(arg); arg != "" && quoted[i] == `"`+arg+`"` && !strings.ContainsAny(arg, " '") {
			quoted[i] = arg
		}
	}
	return strings.Join(quoted, " ")
}

// A step is some commands on one connection. It leaves no MULTI block open.
type step struct {
	node     int
	commands []command
	pipeline bool // all commands go in one write
	walk     bool // the last command is a scan, which goes on to its end
}

// generator makes the same steps for the same seed, whatever the servers answer.
type generator struct {
	*rand.Rand
	protocol int
	times    map[int64]bool // those that were given
}

func generate(seed uint64, protocol, n int) (steps []step) {
	g := generator{rand.New(rand.NewPCG(seed, uint64(protocol))), protocol, map[int64]bool{}}
	for range n {
		steps = append(steps, g.step())
	}
	return append(steps, step{commands: dump()}, step{node: 1, commands: dump()})
}

func pick[T any](g generator, list []T) T { return list[g.IntN(len(list))] }

func (g generator) oneIn(n int) bool { return g.IntN(n) == 0 }

func (g generator) step() step {
	s := step{node: g.IntN(2), pipeline: g.oneIn(2)}
	switch n := g.IntN(100); {
	case n < 34:
		s.commands = g.commands(1)
	case n < 39:
		s.commands = g.sortedSet()
	case n < 45:
		s.commands = g.watchedBlock()
	case n < 62:
		s.commands = g.commands(2 + g.IntN(10))
	case n < 78:
		s.commands = g.block()
	case n < 84:
		// Both connections get the same database, because the pages of a scan come from both in turn.
		s.commands, s.walk = []command{newCommand("SELECT", pick(g, []string{"0", "0", "1"})), g.fill(pick(g, walkForms))}, true
	case n < 88:
		s.commands = g.storedScript()
	case n < 99:
		s.commands = dump()
	default:
		s.commands = []command{newCommand("MULTI"), g.fill("DEL key"), newCommand("RESET"), g.fill("GET key"), hello(g.protocol)}
	}
	return s
}

// dump reads all keys, so that a wrong write shows soon.
func dump() (commands []command) {
	for _, key := range words["key"] {
		for _, name := range []string{"GET", "HGETALL", "SMEMBERS", "PTTL"} {
			commands = append(commands, newCommand(name, key))
		}
		commands = append(commands, newCommand("ZRANGE", key, "0", "-1", "WITHSCORES"))
	}
	return commands
}

func (g generator) commands(n int) (commands []command) {
	for range n {
		switch n := g.IntN(100); {
		case n < 60:
			commands = append(commands, g.spoil(g.fill(pick(g, oneKeyForms))))
		case n < 72:
			commands = append(commands, g.spoil(g.fill(pick(g, severalKeysForms))))
		case n < 80:
			commands = append(commands, g.spoil(g.fill(pick(g, serverForms))))
		case n < 88:
			commands = append(commands, g.script())
		case n < 96:
			commands = append(commands, g.scriptOfCommands())
		case n < 98: // the comparison needs all members
			random := g.fill("SRANDMEMBER key small?")
			commands = append(commands, newCommand("SMEMBERS", random.args[1]), random)
		default: // Redis counts an expired key until a command looks at it
			commands = append(commands, newCommand(append([]string{"EXISTS"}, words["key"]...)...), newCommand("DBSIZE"))
		}
	}
	return commands
}

func (g generator) block() []command {
	commands := append([]command{newCommand("MULTI")}, g.commands(g.IntN(6))...)
	if g.oneIn(20) {
		commands = append(commands, newCommand("MULTI"))
	}
	if g.oneIn(10) {
		return append(commands, newCommand("DISCARD"))
	}
	return append(commands, newCommand("EXEC"))
}

// onKey fills some of the forms, all with one key.
func (g generator) onKey(key string, n int, forms ...string) (commands []command) {
	for range n {
		c := g.fill(pick(g, forms))
		c.args[1] = key
		commands = append(commands, c)
	}
	return commands
}

// sortedSet makes a key a sorted set, and works on it. Most other commands on sorted sets meet another type.
func (g generator) sortedSet() []command {
	key, add, forms := pick(g, words["key"]), "ZADD key unscored+", lexForms
	if !g.oneIn(3) {
		add, forms = "ZADD key scored", slices.DeleteFunc(slices.Clone(oneKeyForms), func(form string) bool { return form[0] != 'Z' })
	}
	return slices.Concat(g.onKey(key, 1, "DEL key"), g.onKey(key, 5, add), g.onKey(key, 8, forms...))
}

// watchedBlock has only such writes before its MULTI as Redis counts too. It does not count a DEL of a missing key.
func (g generator) watchedBlock() []command {
	key := pick(g, words["key"])
	commands := g.onKey(key, 1, "WATCH key")
	commands = append(commands, g.onKey(key, g.IntN(3), "GET key", "TTL key", "WATCH key", "ZCARD key", "SET key value")...)
	if g.oneIn(8) {
		commands = slices.Concat(commands, g.onKey(key, 1, "SET key value"), g.onKey(key, 1, "DEL key"))
	}
	if g.oneIn(8) {
		commands = append(commands, newCommand("UNWATCH"))
	}
	commands = slices.Concat(commands, lines("MULTI"), g.onKey(key, g.IntN(4), oneKeyForms...))
	if g.oneIn(8) {
		commands = append(commands, pick(g, append(lines("UNWATCH", "PING", "JUNK"), newCommand("WATCH", key))))
	}
	return append(commands, pick(g, lines("EXEC", "EXEC", "EXEC", "EXEC", "DISCARD")))
}

func (g generator) script() command {
	name := pick(g, []string{"EVAL", "EVAL", "EVAL", "EVAL_RO"})
	return newCommand(append([]string{name, pick(g, scripts)}, g.expand("1 key value value")...)...)
}

// scriptOfCommands returns a script that runs some commands on its key.
func (g generator) scriptOfCommands() command {
	c, call := newCommand("EVAL", "", "1", pick(g, words["key"])), ""
	for range 1 + g.IntN(3) {
		inner := g.fill(pick(g, oneKeyForms))
		first := len(c.args) - 3
		c.args, c.like = append(c.args, inner.args[2:]...), inner.like
		c.args[1] += call
		call = fmt.Sprintf("redis.%s('%s', KEYS[1], unpack(ARGV, %d, %d)) ", pick(g, []string{"call", "pcall"}), inner.args[0], first, len(c.args)-4)
	}
	c.args[1] += "return " + call
	return c
}

// storedScript begins with SCRIPT FLUSH, because each node has its own scripts.
func (g generator) storedScript() []command {
	eval := g.script()
	sha := fmt.Sprintf("%x", sha1.Sum([]byte(eval.args[1])))
	bySHA := newCommand(append([]string{"EVALSHA", pick(g, []string{sha, strings.ToUpper(sha)})}, eval.args[2:]...)...)
	load := pick(g, []command{eval, newCommand("SCRIPT", "LOAD", eval.args[1])})
	return []command{g.fill("SCRIPT FLUSH flushoption?"), bySHA, load, newCommand("SCRIPT", "EXISTS", sha, "junk"), bySHA}
}

// spoil sometimes removes arguments from the end, or adds one. It moves none, so no value becomes a short time to live.
func (g generator) spoil(c command) command {
	switch g.IntN(30) {
	case 0:
		c.args = c.args[:1+g.IntN(len(c.args))]
	case 1:
		c.args = append(c.args, "junk")
	}
	return c
}

func (g generator) fill(form string) command { return newCommand(g.expand(form)...) }

func (g generator) expand(form string) (args []string) {
	for word := range strings.FieldsSeq(form) {
		name, times := strings.TrimRight(word, "?+"), 1
		switch word[len(name):] {
		case "?":
			times = g.IntN(2)
		case "+":
			times += g.IntN(3)
		}
		for range times {
			args = append(args, g.word(name)...)
		}
	}
	return args
}

func (g generator) word(name string) []string {
	switch {
	case choices[name] != nil:
		return g.expand(pick(g, choices[name]))
	case words[name] != nil:
		return []string{pick(g, words[name])}
	case name == "seconds", name == "date":
		return []string{g.time(name == "date", 1)}
	case name == "millis", name == "millidate":
		return []string{g.time(name == "millidate", 1000)}
	case g.oneIn(8):
		return []string{strings.ToLower(name)}
	}
	return []string{name}
}

// time returns a time to live or a date, with perSecond units in a second. It is invalid, over, or hours
// away. None that is valid is given twice, because EXPIRE GT would then compare the milliseconds between two commands.
func (g generator) time(date bool, perSecond int64) string {
	const apart, year2100 = 10_000, 4102444800 // in seconds
	switch {
	case g.oneIn(8):
		return pick(g, []string{"0", "-1", "-9223372036854775808", "x", "", "1.5", "9223372036854775808"})
	case g.oneIn(20) && (!date || perSecond == 1):
		return "9223372036854775807" // overflows
	case date && g.oneIn(5):
		return "1000"
	}
	n := 1 + g.Int64N(30_000)
	for g.times[n] {
		n++
	}
	g.times[n] = true
	if n *= apart; date {
		n += year2100
	}
	return strconv.FormatInt(n*perSecond, 10)
}
