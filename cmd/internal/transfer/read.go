package transfer

import "time"

// item is a key of the source.
type item struct {
	key     []byte
	kind    string    // as TYPE says it
	members int       // of a collection, once it was examined
	size    int       // about how many bytes the source will send, once it was examined
	value   []any     // of []byte: the arguments of the command that writes it
	expires time.Time // zero: never
	outcome outcome   // if set, there is nothing to write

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
	// batchBytes ends a batch. The reader and each writer have one at a time.
	batchBytes = 1 << 20
	// partBytes is what a member takes here beside its bytes.
	partBytes = 40
	// Replies that wait to be read count against the maxmemory of Redis, and can make it evict. So a key of
	// unknown size is read up to shortString, and one pipeline asks for replyBytes of the others, or for one.
	shortString = 4 << 10
	replyBytes  = 1 << 20

	// The replies of PTTL and HTTL that are no time.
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

// read reads a page of keys. Most keys are short strings, so it tries that first, which takes one round trip.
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

// isTooLong reports whether the target refuses a key. A node stores it without its pattern's prefix.
func (r *reader) isTooLong(key []byte) bool {
	length := len(key)
	if i := findPattern(r.options.Patterns, r.db, key); i >= 0 {
		length -= len(r.options.Patterns[i].Prefix)
	}
	return r.options.MaxKey > 0 && length > r.options.MaxKey
}

// inParts splits items by their sizes, into a part for each pipeline.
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
	var found []item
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

// skip adds an item that is only counted.
func (r *reader) skip(it item, why outcome) {
	r.batch = append(r.batch, item{key: it.key, outcome: why})
}

func (r *reader) flush() error {
	batch := r.batch
	r.batch, r.bytes = nil, 0
	return r.emit(batch)
}
