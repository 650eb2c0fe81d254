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
	db        int
	checklist *checklist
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

// countPresent counts a key that the target has now, and notes it for the check at the end.
func (w writer) countPresent(it *item, o outcome) {
	if it.hasFieldTTLs {
		o = fieldTTLsLost
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.report.add(o, 1)
	if !w.DryRun {
		w.checklist.add(it.key, it.expires, o)
	}
}

// write writes a batch to the target, and counts each key's outcome. Every write is conditional (NX or XX), because a node
// with keep-deleted answers OK to a plain SET even if it drops the value.
func (w writer) write(batch []item) error {
	present, err := w.put(batch, false, copied)
	if err != nil {
		return err
	}
	if w.DryRun {
		fate := kept
		if w.Overwrite {
			fate = replaced
		}
		for i := range present {
			w.countPresent(&present[i], fate)
		}
		return nil
	}
	if !w.Overwrite {
		return w.keep(present)
	}
	return w.replace(present)
}

// replace writes over the keys that the target has already. A key that has gone meanwhile may have been evicted
// or have expired, so it is written as a new one. A node refuses that if keep-deleted protects the key.
func (w writer) replace(present []item) error {
	gone, err := w.put(present, true, replaced)
	if err != nil {
		return err
	}
	back, err := w.put(gone, false, copied)
	w.count(contended, len(back))
	return err
}

// keep counts the keys that the target has already. It asks when they expire there, so that the check at the
// end can tell an eviction from an expiry.
func (w writer) keep(present []item) error {
	commands := make([]command, len(present))
	for i, it := range present {
		commands[i] = cmd("PTTL", it.key)
	}
	asked := time.Now()
	return w.pipeline(commands, func(i int, reply any) error {
		if code(reply) != "" {
			return w.failed(reply.(error))
		}
		ttl, _ := reply.(int64)
		if ttl == noKey { // the key was evicted, deleted or expired just after the write found it
			w.count(evicted, 1)
			return nil
		}
		present[i].expires = expiry(asked, ttl)
		w.countPresent(&present[i], kept)
		return nil
	})
}

// put writes each item on the condition that its key exists in the target, or does not, as exists says. It counts the
// successful writes under the outcome written, and returns the items whose condition did not hold.
func (w writer) put(batch []item, exists bool, written outcome) (others []item, err error) {
	var sent, renamed []*item
	var commands []command
	for i := range batch {
		it := &batch[i]
		if !it.expires.IsZero() && time.Until(it.expires) < time.Millisecond {
			it.outcome = ended
		}
		switch {
		case it.outcome != outcome{}:
			w.count(it.outcome, 1)
		case w.DryRun:
			sent = append(sent, it)
			commands = append(commands, cmd("EXISTS", it.key))
		case w.noScripts && it.kind != "string":
			renamed = append(renamed, it)
		default:
			sent = append(sent, it)
			commands = append(commands, it.command(exists))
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
			return w.failed(reply.(error)) // abort, because each later command might wait for its own timeout
		case reply == nil || w.DryRun && reply == int64(1):
			others = append(others, *sent[i])
		default:
			w.countPresent(sent[i], written)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	more, err := w.putByRename(renamed, exists, written)
	return append(others, more...), err
}

// refusals are the codes with which a node refuses one key. Any other error ends the copy.
var refusals = map[string]outcome{"DELETED": deleted, "MAYBEDELETED": maybeDeleted, "TOOLARGE": tooLarge, "STOPPED": stopped}

// failsAgain reports whether a STOPPED reply says that putScript has exceeded its limit of steps or memory. Unlike a time
// limit, those do not depend on the machine's load, so a retry would fail too.
func failsAgain(stop string) bool {
	return strings.Contains(stop, " steps") || strings.Contains(stop, " bytes of memory")
}

// ttl returns the milliseconds that an item has left, or 0 if it never expires.
func (it *item) ttl() int64 {
	if it.expires.IsZero() {
		return 0
	}
	return max(time.Until(it.expires).Milliseconds(), 1)
}

// command returns the conditional write of an item. It takes effect only if the key exists, or only if not, as exists says.
func (it *item) command(exists bool) command {
	ttl := it.ttl()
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
