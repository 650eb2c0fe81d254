package compat

import (
	"slices"
	"strconv"
	"strings"
	"time"
)

// comparison compares the replies of one connection. It ignores only what Redis leaves open.
type comparison struct {
	// slack is how far two times to live may be apart. The servers run a command at different times, so it
	// grows with the time that the test has taken.
	slack    time.Duration
	queued   []command // in the open MULTI block
	previous reply
}

func (c *comparison) same(cmd command, ours, theirs reply) bool {
	before := c.previous
	c.previous = theirs
	switch {
	case theirs.String() == "+QUEUED":
		c.queued = append(c.queued, cmd)
	case cmd.like == "MULTI" && theirs.kind == '+':
		c.queued = nil
	case theirs.kind == '-' || ours.kind != theirs.kind:
	case cmd.like == "EXEC" && ours.items != nil && theirs.items != nil:
		return c.sameBlock(ours.items, theirs.items)
	case cmd.like == "SRANDMEMBER" && !theirs.null:
		return sameSample(cmd, ours, theirs, before.items)
	case theirs.kind == ':' && !strings.HasPrefix(theirs.text, "-") && !strings.HasPrefix(ours.text, "-"):
		return c.sameNumber(cmd, ours, theirs)
	default:
		ours, theirs = normal(cmd, ours), normal(cmd, theirs)
	}
	return ours.String() == theirs.String()
}

func (c *comparison) sameBlock(ours, theirs []reply) bool {
	if len(ours) != len(theirs) {
		return false
	}
	for i, cmd := range c.queued {
		if !c.same(cmd, ours[i], theirs[i]) {
			return false
		}
	}
	return true
}

func (c *comparison) sameNumber(cmd command, ours, theirs reply) bool {
	a, err := strconv.ParseInt(ours.text, 10, 64)
	b, _ := strconv.ParseInt(theirs.text, 10, 64)
	apart := max(a-b, b-a)
	switch {
	case err != nil:
		return false
	case cmd.like == "PTTL" || cmd.like == "PEXPIRETIME":
		return apart <= c.slack.Milliseconds()
	case cmd.like == "TTL" || cmd.like == "EXPIRETIME":
		return apart <= int64(c.slack.Seconds())+1
	case cmd.like == "CLIENT": // ID
		return true
	case cmd.like == "MEMORY": // each server has its own layout
		return a > 0
	}
	return ours.text == theirs.text
}

// sameSample reports whether SRANDMEMBER returned the right number of members, each only once if the count is positive.
func sameSample(cmd command, ours, theirs reply, members []reply) bool {
	sample := ours.items
	if ours.items == nil && ours.kind != '_' {
		sample = []reply{ours}
	}
	seen := map[string]bool{}
	for _, r := range sample {
		repeated := seen[r.text] && !strings.HasPrefix(cmd.args[2], "-")
		if repeated || !slices.ContainsFunc(members, func(m reply) bool { return m.String() == r.String() }) {
			return false
		}
		seen[r.text] = true
	}
	return len(ours.items) == len(theirs.items)
}

// normal sorts what has no order, and removes what each server says about itself.
func normal(cmd command, r reply) reply {
	r.items = slices.Clone(r.items)
	switch cmd.like {
	case "KEYS", "SMEMBERS", "HKEYS", "HVALS":
		r.items = sorted(r.items, 1)
	case "HGETALL":
		r.items = sorted(r.items, 2)
	case "SCAN", "SSCAN", "HSCAN", "ZSCAN":
		if len(r.items) == 2 {
			r.items[1].items = sorted(r.items[1].items, entryWidth(cmd))
		}
	case "HELLO":
		for i := 1; i < len(r.items); i += 2 {
			if name := r.items[i-1].text; name == "id" || name == "version" {
				r.items[i].text = ""
			}
		}
	case "TIME":
		for i := range r.items {
			r.items[i].text = ""
		}
	case "INFO":
		r.text = ""
	}
	return r
}

func entryWidth(scan command) int {
	if scan.like == "HSCAN" || scan.like == "ZSCAN" {
		return 2
	}
	return 1
}

// sorted sorts entries of width items each.
func sorted(items []reply, width int) []reply {
	if len(items) == 0 {
		return items
	}
	return slices.Concat(slices.SortedFunc(slices.Chunk(items, width), func(a, b []reply) int {
		return strings.Compare(a[0].text, b[0].text)
	})...)
}
