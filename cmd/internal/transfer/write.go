package transfer

import (
	"cmp"
	"context"
	"strings"
	"time"
)

// putScript writes a hash, a set or a sorted set in one step, and returns 1. Its arguments are 1 if the key must exist and 0 if it
// must not, the command, the time to live or 0, and the members. Lua unpacks only some thousand values at once.
const putScript = `
if redis.call('EXISTS', KEYS[1]) ~= tonumber(ARGV[1]) then return false end
if ARGV[1] == '1' then redis.call('DEL', KEYS[1]) end
for i = 4, #ARGV, 7000 do redis.call(ARGV[2], KEYS[1], unpack(ARGV, i, math.min(i + 6999, #ARGV))) end
if ARGV[3] ~= '0' then redis.call('PEXPIRE', KEYS[1], ARGV[3]) end
return 1`

// writer writes to one database, over one connection.
type writer struct {
	*job
	*conn
	db      int
	created *created
}

func (w writer) run(ctx context.Context, batches <-chan []item) error {
	for batch := range batches {
		if err := cmp.Or(ctx.Err(), w.use(w.db)); err != nil {
			return err
		}
		if err := w.write(batch); err != nil {
			return err
		}
		if w.Progress != nil {
			w.mu.Lock()
			w.Progress(&w.report)
			w.mu.Unlock()
		}
	}
	return nil
}

func (w writer) count(o outcome, keys int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.add(o, keys)
}

// write writes a batch, and counts it. Every write has a condition, because keep-deleted answers
// OK to a plain SET that it drops.
func (w writer) write(batch []item) error {
	present, err := w.put(batch, false, func(it *item) {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.report.add(copied, 1); !w.DryRun {
			w.created.add(it.expires)
		}
	})
	switch {
	case err != nil:
	case !w.Overwrite:
		w.count(kept, len(present))
	case w.DryRun:
		w.count(replaced, len(present))
	default:
		var gone []item
		gone, err = w.put(present, true, func(*item) { w.count(replaced, 1) })
		w.count(deleted, len(gone))
	}
	return err
}

// put writes the items whose keys exist in the target, or those whose keys do not, and calls done with
// each of them. It returns the items whose condition did not hold.
func (w writer) put(batch []item, exists bool, done func(*item)) (others []item, err error) {
	var sent []*item
	var commands []command
	for i := range batch {
		it, ttl := &batch[i], int64(0)
		if !it.expires.IsZero() {
			if ttl = time.Until(it.expires).Milliseconds(); ttl <= 0 {
				it.outcome = ended
			}
		}
		if it.outcome != (outcome{}) {
			w.count(it.outcome, 1)
		} else if sent = append(sent, it); w.DryRun {
			commands = append(commands, cmd("EXISTS", it.key))
		} else {
			commands = append(commands, it.command(exists, ttl))
		}
	}
	err = w.pipeline(commands, func(i int, reply any) error {
		switch refusal, known := refusals[code(reply)]; {
		case refusal == stopped && failsAgain(reply.(error).Error()):
			w.count(overBudget, 1)
		case known:
			w.count(refusal, 1)
		case code(reply) != "":
			w.count(failed, 1)
			return w.failed(reply.(error)) // each command behind it might wait for its own timeout
		case reply == nil || w.DryRun && reply == int64(1):
			others = append(others, *sent[i])
		default:
			done(sent[i])
		}
		return nil
	})
	return others, err
}

// refusals are the codes with which a node refuses one key. Any other error ends the copy.
var refusals = map[string]outcome{"DELETED": deleted, "MAYBEDELETED": maybeDeleted, "TOOLARGE": tooLarge, "STOPPED": stopped}

// failsAgain reports whether putScript has exceeded a budget that does not depend on the machine's load.
func failsAgain(stop string) bool {
	return strings.Contains(stop, " steps") || strings.Contains(stop, " bytes of memory")
}

// command returns the command that writes an item if its key exists, or if it does not. A ttl of 0 is none.
func (it *item) command(exists bool, ttl int64) command {
	if c, ok := collections[it.kind]; ok {
		return cmd("EVAL", append([]any{putScript, 1, it.key, exists, c.write, ttl}, it.value...)...)
	}
	set := cmd("SET", it.key, it.value[0], "NX")
	if exists {
		set.args[2] = "XX"
	}
	if ttl > 0 {
		set.args = append(set.args, "PX", ttl)
	}
	return set
}

// created counts the new keys of a database, and when they expire.
type created struct {
	count  int
	ending map[int64]int // by the second of Unix time; only those within horizon
}

// horizon is longer than a copy takes.
const horizon = 24 * time.Hour

func (c *created) add(expires time.Time) {
	if c.count++; !expires.IsZero() && time.Until(expires) < horizon {
		if c.ending == nil {
			c.ending = make(map[int64]int)
		}
		c.ending[expires.Unix()]++
	}
}

// alive returns how many of the keys cannot have expired yet.
func (c *created) alive(now time.Time) int {
	count := c.count
	for second, keys := range c.ending {
		if second <= now.Unix()+1 {
			count -= keys
		}
	}
	return count
}
