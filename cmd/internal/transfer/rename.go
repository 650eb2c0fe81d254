package transfer

import (
	"crypto/rand"
	"fmt"
	"slices"
)

// refusesScripts reports whether a server lacks EVAL, or the user may not run it.
func (c *conn) refusesScripts() (bool, error) {
	if c.server.isPeercache {
		return false, nil
	}
	if err := c.wake(); err != nil {
		return false, err
	}
	_, err := c.ask("EVAL", "return 1", 0)
	if err != nil && code(err) == "" {
		return false, c.failed(err)
	}
	return code(err) == "NOPERM" || code(err) == "ERR", nil
}

// putByRename writes collections to a target that refuses EVAL. It builds each under a temporary key, and renames that. So
// no client sees a collection without its TTL, and the Redis user needs no permission for MULTI.
func (w writer) putByRename(items []*item, replace bool, written outcome) (others []item, err error) {
	if len(items) == 0 {
		return nil, nil
	}
	// The temporary key begins like the real one, since a user's permissions go by prefix.
	suffix := []byte(":peercache-export-" + rand.Text())
	// Test the permissions first. The pipeline would continue after a refused PEXPIRE or DEL, and leave keys that never expire.
	for _, probe := range []command{
		cmd("PEXPIRE", slices.Concat(items[0].key, suffix), 1),
		cmd("DEL", slices.Concat(items[0].key, suffix)),
	} {
		if _, err := w.do(probe.name, probe.args...); err != nil {
			return nil, fmt.Errorf("without EVAL, the copy needs %s: %w", probe.name, err)
		}
	}
	rename := "RENAMENX"
	if replace {
		rename = "RENAME"
	}
	var commands []command
	renames := make(map[int]*item) // by the index of the command
	for _, it := range items {
		temporary := slices.Concat(it.key, suffix)
		commands = append(commands, cmd(collections[it.kind].write, append([]any{temporary}, it.value...)...))
		if ttl := it.ttl(); ttl > 0 {
			commands = append(commands, cmd("PEXPIRE", temporary, ttl))
		}
		renames[len(commands)] = it
		commands = append(commands, cmd(rename, temporary, it.key), cmd("DEL", temporary))
	}
	var refusal error // the first error reply; the pipeline continues, so that every temporary key is deleted
	err = w.pipeline(commands, func(i int, reply any) error {
		it := renames[i]
		switch {
		case code(reply) != "" && it != nil && it.ttl() == 1: // the temporary key has expired before the rename
			w.count(ended, 1)
		case code(reply) != "":
			if refusal == nil {
				refusal = w.failed(reply.(error))
			}
			if it != nil {
				w.count(failed, 1)
			}
		case it != nil && reply == int64(0):
			others = append(others, *it)
		case it != nil:
			w.countPresent(it, written)
		}
		return nil
	})
	if refusal != nil {
		return nil, refusal
	}
	return others, err
}
