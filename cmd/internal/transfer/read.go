package transfer

import (
	"encoding/binary"
	"time"

	"github.com/gomodule/redigo/redis"
)

// item is a key of the source.
type item struct {
	key     []byte
	kind    string    // as TYPE says it
	size    int       // about how many bytes the source will send, once it was examined
	value   []any     // of []byte: the arguments of the command that writes it
	expires time.Time // zero: never
	outcome outcome   // if set, there is nothing to write
}

// collections has the commands for the types beside strings that can be copied.
var collections = map[string]struct {
	count, write, read string
	readOptions        []any
}{
	"hash": {"HLEN", "HSET", "HGETALL", nil},
	"set":  {"SCARD", "SADD", "SMEMBERS", nil},
	"zset": {"ZCARD", "ZADD", "ZRANGE", []any{0, -1, "WITHSCORES"}},
}

const (
	// batchBytes ends a batch. The reader and each writer have one at a time.
	batchBytes = 1 << 20
	// partBytes is what a member takes here beside its bytes.
	partBytes = 40
	// scoreBytes is what a node stores for a score.
	scoreBytes = 8
	// maxOverhead is how many times its own size a collection of tiny members takes in Redis, at most.
	maxOverhead = 24
	// Replies that wait to be read count against the maxmemory of Redis, and can make it evict. So a key of
	// unknown size is read up to shortString, and one pipeline asks for replyBytes of the others, or for one.
	shortString = 4 << 10
	replyBytes  = 1 << 20
)

// reader reads values, and passes them on in batches.
type reader struct {
	*conn
	limit int // of a value
	emit  func([]item) error

	batch []item
	bytes int
}

// read reads a page of keys. Most keys are short strings, so it tries that first, which takes one round trip.
func (r *reader) read(keys [][]byte) error {
	all := make([]item, len(keys))
	for i, key := range keys {
		all[i].key = key
	}
	others, err := r.values(all)
	if err == nil && len(others) > 0 {
		if others, err = r.examine(others); err == nil {
			others, err = r.valuesInParts(others)
		}
	}
	for i := 0; i < len(others) && err == nil; i++ {
		others[i].outcome = changing
		err = r.add(others[i], 0)
	}
	if err != nil {
		return err
	}
	return r.flush()
}

// valuesInParts is values for examined items, with as many pipelines as their sizes need.
func (r *reader) valuesInParts(items []item) (others []item, err error) {
	for len(items) > 0 && err == nil {
		n := 1
		for size := items[0].size; n < len(items) && size+items[n].size <= replyBytes; n++ {
			size += items[n].size
		}
		var more []item
		more, err = r.values(items[:n])
		items, others = items[n:], append(others, more...)
	}
	return others, err
}

// values reads the values and times to live of items, and adds them to the batch. It returns those that
// are not of their kind. An item without a kind is read as a short string.
func (r *reader) values(items []item) (others []item, err error) {
	var commands []command
	for _, it := range items {
		read := cmd("GETRANGE", it.key, 0, shortString) // unlike GET, it bounds the reply
		if c, ok := collections[it.kind]; ok {
			read = cmd(c.read, append([]any{it.key}, c.readOptions...)...)
		} else if it.kind != "" {
			read = cmd("GET", it.key)
		}
		commands = append(commands, read, cmd("PTTL", it.key))
	}
	var value any
	asked := time.Now() // so that no copy lives longer than its original
	err = r.pipeline(commands, func(i int, reply any) error {
		if code(reply) != "" && code(reply) != "WRONGTYPE" {
			return r.failed(reply.(error))
		}
		if i%2 == 0 {
			value = reply
			return nil
		}
		it := items[i/2]
		text, isText := value.([]byte)
		// GETRANGE finds an empty string also where there is no key.
		if it.kind == "" && (len(text) == 0 || len(text) > shortString) || code(value) != "" {
			others = append(others, it)
			return nil
		}
		if it.value, _ = value.([]any); isText {
			it.kind, it.value = "string", []any{text}
		}
		for i := 1; it.kind == "zset" && i < len(it.value); i += 2 { // ZADD has the score first
			it.value[i-1], it.value[i] = it.value[i], it.value[i-1]
		}
		ttl, _ := reply.(int64)
		return r.found(it, ttl, asked)
	})
	return others, err
}

// found adds an item with a value, and with the reply of PTTL.
func (r *reader) found(it item, ttl int64, asked time.Time) error {
	const maxTTL = 200 * 365 * 24 * 3600 * 1000 // in milliseconds; a Duration holds 292 years
	size := 0
	for i, part := range it.value {
		switch b, _ := part.([]byte); {
		case it.kind == "string":
			size += len(b)
		case it.kind == "zset" && i%2 == 0:
			size += scoreBytes
		default:
			size += len(binary.AppendUvarint(nil, uint64(len(b)))) + len(b)
		}
	}
	switch {
	case len(it.value) == 0 || ttl == -2:
		it.outcome, it.value = ended, nil
	case size > r.limit:
		it.outcome, it.value, size = tooLarge, nil, 0
	case ttl >= 0:
		it.expires = asked.Add(time.Duration(min(ttl, maxTTL)) * time.Millisecond)
	}
	return r.add(it, size+partBytes*len(it.value))
}

// examine finds the kinds and sizes of items, and returns those that can be read. It adds the others to the batch.
func (r *reader) examine(items []item) ([]item, error) {
	items, err := r.sift(items, func(it *item) command { return cmd("TYPE", it.key) }, func(it *item, reply any) (err error) {
		it.kind, err = redis.String(reply, nil)
		if _, ok := collections[it.kind]; it.kind == "none" {
			it.outcome = ended
		} else if !ok && it.kind != "string" {
			it.outcome = ofType(it.kind)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	// A member takes two bytes at least. Counting comes first, because MEMORY USAGE visits each member.
	items, err = r.sift(items, func(it *item) command {
		if c, ok := collections[it.kind]; ok {
			return cmd(c.count, it.key)
		}
		return cmd("STRLEN", it.key)
	}, func(it *item, reply any) error {
		if it.kind == "string" {
			return tooLargeOver(r.limit)(it, reply)
		}
		return tooLargeOver(r.limit/2)(it, reply)
	})
	if err != nil {
		return nil, err
	}
	return r.sift(items, func(it *item) command { return cmd("MEMORY", "USAGE", it.key, "SAMPLES", 0) }, tooLargeOver(maxOverhead*r.limit))
}

// tooLargeOver judges an item by a number. Without one, such as from a server without that command, the item is read.
func tooLargeOver(limit int) func(*item, any) error {
	return func(it *item, reply any) error {
		if size, _ := reply.(int64); size > int64(limit) {
			it.outcome = tooLarge
		} else {
			it.size = max(it.size, int(size))
		}
		return nil
	}
}

// sift asks one question about each item, and returns those to which judge has given no outcome.
func (r *reader) sift(items []item, ask func(*item) command, judge func(it *item, reply any) error) (left []item, err error) {
	commands := make([]command, len(items))
	for i := range items {
		commands[i] = ask(&items[i])
	}
	err = r.pipeline(commands, func(i int, reply any) error {
		if err := judge(&items[i], reply); err != nil {
			return r.failed(err)
		} else if items[i].outcome != (outcome{}) {
			return r.add(items[i], 0)
		}
		left = append(left, items[i])
		return nil
	})
	return left, err
}

func (r *reader) add(it item, bytes int) error {
	if r.batch, r.bytes = append(r.batch, it), r.bytes+bytes; r.bytes >= batchBytes {
		return r.flush()
	}
	return nil
}

func (r *reader) flush() error {
	batch := r.batch
	r.batch, r.bytes = nil, 0
	return r.emit(batch)
}
