package transfer

import "time"

// item is one key of the source, with what has been read about it so far.
type item struct {
	key     []byte
	kind    string    // the reply of TYPE; empty while unknown
	members int       // the number of members of a collection; set by examine
	size    int       // about how many bytes the source will send for the value; set by examine
	value   []any     // the arguments, each a []byte, of the command that writes the value
	expires time.Time // zero if the key never expires
	outcome outcome   // if set, the reason why the key is not written

	hasFieldTTLs bool
}

// collections has the commands for the types beside strings that can be copied.
var collections = map[string]struct {
	count, scan, write, read string
	readOptions              []any
}{
	"hash": {"HLEN", "HSCAN", "HSET", "HGETALL", nil},
	"set":  {"SCARD", "SSCAN", "SADD", "SMEMBERS", nil},
	"zset": {"ZCARD", "ZSCAN", "ZADD", "ZRANGE", []any{0, -1, "WITHSCORES"}},
}

const (
	// batchBytes is the size at which a batch of keys is passed to a writer. The reader and each writer hold one batch.
	batchBytes = 1 << 20
	// partBytes is the memory overhead in this process of each field, value or member, besides its bytes.
	partBytes = 40
	// Unread replies count against the maxmemory of Redis, and can make it evict. So of a key of unknown size only
	// shortString bytes are read. Longer values are read in pipelines of up to replyBytes, or alone if they exceed that.
	shortString = 4 << 10
	replyBytes  = 1 << 20

	// PTTL and HTTL return these values in place of a time.
	noExpiry = -1
	noKey    = -2
)

// reader reads the values of one database, and passes them on in batches. It never waits for a writer
// while Redis holds replies.
type reader struct {
	*conn
	options     *Options
	emit        func([]item) error
	httlRefusal string // the code with which the source has refused HTTL, if it has

	batch []item
	bytes int
}

// read reads the values of a page of keys, and passes them to the writers. It first reads each key as a short string,
// because most keys are one, and that takes a single round trip.
func (r *reader) read(keys [][]byte) error {
	var all []item
	for _, key := range keys {
		if r.isTooLong(key) {
			r.skip(item{key: key}, tooLarge)
		} else {
			all = append(all, item{key: key})
		}
	}
	others, err := r.values(all)
	if err != nil {
		return err
	}
	others, err = r.examine(others)
	if err != nil {
		return err
	}
	for _, part := range inParts(others) {
		changed, err := r.values(part)
		if err != nil {
			return err
		}
		for _, it := range changed {
			r.skip(it, changing)
		}
	}
	return r.flush()
}

// isTooLong reports whether a key exceeds the target's limit. The prefix of a matching pattern does not count, because a
// node stores the key without it.
func (r *reader) isTooLong(key []byte) bool {
	length := len(key)
	if i := findPattern(r.options.Patterns, r.db, key); i >= 0 {
		length -= len(r.options.Patterns[i].Prefix)
	}
	return r.options.MaxKey > 0 && length > r.options.MaxKey
}

// inParts splits items into groups whose replies take at most replyBytes, one group per pipeline. A larger item stays alone.
func inParts(items []item) (parts [][]item) {
	for len(items) > 0 {
		n := 1
		for size := items[0].size; n < len(items) && size+items[n].size <= replyBytes; n++ {
			size += items[n].size
		}
		parts = append(parts, items[:n])
		items = items[n:]
	}
	return parts
}

// values reads the values and TTLs of items, and adds them to the batch. An item of unknown type is read as a short
// string. values returns the items that turned out not to have the expected type.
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
	var found []item
	var value any
	asked := time.Now() // TTLs count from before the request, so that no copy outlives its original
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
		// GETRANGE also returns an empty string for a missing key, so an empty reply needs a closer look.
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
		if ttl == noKey {
			it.value = nil
		}
		it.expires = expiry(asked, ttl)
		found = append(found, it)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := r.findFieldTTLs(found); err != nil {
		return nil, err
	}
	return others, r.addAll(found)
}

// expiry returns when a key ends, by the reply of PTTL. It returns zero for a key without a time to live.
func expiry(asked time.Time, ttl int64) time.Time {
	const maxTTL = 200 * 365 * 24 * 3600 * 1000 // in milliseconds; a Duration holds 292 years
	if ttl < 0 {
		return time.Time{}
	}
	return asked.Add(time.Duration(min(ttl, maxTTL)) * time.Millisecond)
}

// addAll adds items whose values were read, and passes on each batch that is full.
func (r *reader) addAll(items []item) error {
	for _, it := range items {
		size := it.storedSize()
		switch {
		case len(it.value) == 0:
			r.skip(it, ended)
		case size > r.options.MaxValue:
			r.skip(it, tooLarge)
		default:
			r.batch = append(r.batch, it)
			r.bytes += size + partBytes*len(it.value)
		}
		if r.bytes < batchBytes {
			continue
		}
		if err := r.flush(); err != nil {
			return err
		}
	}
	return nil
}

// skip adds an item to the batch that is not written, but only counted in the report under the outcome why.
func (r *reader) skip(it item, why outcome) {
	r.batch = append(r.batch, item{key: it.key, outcome: why})
}

func (r *reader) flush() error {
	batch := r.batch
	r.batch, r.bytes = nil, 0
	return r.emit(batch)
}
