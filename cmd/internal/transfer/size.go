package transfer

import (
	"encoding/binary"
	"slices"

	"github.com/gomodule/redigo/redis"
)

const (
	// A node stores a header before each collection, and a score as a float64.
	headerBytes = 8
	scoreBytes  = 8

	// These bound the memory that Redis uses for a collection. A member takes at most twice its bytes plus memberOverhead,
	// tiny members take at most maxOverhead times their size, and an empty collection takes less than keyOverhead.
	memberOverhead = 256
	maxOverhead    = 24
	keyOverhead    = 8 << 10

	// framingBytes is the protocol overhead of each member of a collection in a Redis reply.
	framingBytes = 16
	// Without MEMORY USAGE, these guesses decide how many collections are measured together.
	guessedKeyBytes    = 16 << 10
	guessedMemberBytes = 64

	// fewFields is the largest number of fields for which a hash is measured with one HKEYS. Larger hashes are scanned.
	fewFields = 1000
)

// storedSize returns the bytes that a node stores for an item's value.
func (it *item) storedSize() int {
	size := headerBytes
	for i, part := range it.value {
		b, _ := part.([]byte)
		switch {
		case it.kind == "string":
			return len(b)
		case it.kind == "zset" && i%2 == 0:
			size += scoreBytes
		default:
			size += withLength(len(b))
		}
	}
	return size
}

// withLength returns the bytes that a node stores for a field, a value or a member.
func withLength(length int) int {
	var room [binary.MaxVarintLen64]byte
	return binary.PutUvarint(room[:], uint64(length)) + length
}

// examine finds the types and sizes of items, and returns those that the target can store. It skips the others. A large
// reply can make Redis evict, so cheap commands come first, and costlier ones follow only for undecided items.
func (r *reader) examine(items []item) ([]item, error) {
	items, err := r.sift(items, askType, judgeType)
	if err != nil {
		return nil, err
	}
	items, err = r.sift(items, askLength, r.judgeLength)
	if err != nil {
		return nil, err
	}
	fitting, others := split(items, func(it item) bool { return it.members == 0 }) // a string's size is known by now, and a vanished key needs none
	others, err = r.sift(others, askMemory, noteMemory)
	if err != nil {
		return nil, err
	}
	bloated, others := split(others, func(it item) bool { return int64(it.size) > r.mostMemory(it.members) })
	shrunk, err := r.measureBloated(bloated)
	if err != nil {
		return nil, err
	}
	small, doubtful := split(others, func(it item) bool { return it.size > 0 && it.size <= r.options.MaxValue })
	measured, err := r.measure(doubtful)
	return slices.Concat(fitting, shrunk, small, measured), err
}

func split(items []item, test func(item) bool) (passed, others []item) {
	for _, it := range items {
		if test(it) {
			passed = append(passed, it)
		} else {
			others = append(others, it)
		}
	}
	return passed, others
}

// sift pipelines one command for each item, and passes each reply to judge. It skips the items to which judge gives an
// outcome, such as tooLarge, and returns the rest.
func (r *reader) sift(items []item, ask func(*item) command, judge func(it *item, reply any) error) ([]item, error) {
	commands := make([]command, len(items))
	for i := range items {
		commands[i] = ask(&items[i])
	}
	err := r.pipeline(commands, func(i int, reply any) error {
		if code(reply) == "WRONGTYPE" {
			items[i].outcome = changing
		} else if err := judge(&items[i], reply); err != nil {
			return r.failed(err)
		}
		return nil
	})
	return r.skipJudged(items), err
}

// skipJudged counts the items that already have an outcome as not copied, and returns the rest.
func (r *reader) skipJudged(items []item) []item {
	judged, left := split(items, func(it item) bool { return it.outcome != outcome{} })
	for _, it := range judged {
		r.skip(it, it.outcome)
	}
	return left
}

func askType(it *item) command { return cmd("TYPE", it.key) }

func judgeType(it *item, reply any) (err error) {
	it.kind, err = redis.String(reply, nil)
	if _, ok := collections[it.kind]; it.kind == "none" {
		it.outcome = ended
	} else if !ok && it.kind != "string" {
		it.outcome = ofType(it.kind)
	}
	return err
}

func askLength(it *item) command {
	if c, ok := collections[it.kind]; ok {
		return cmd(c.count, it.key)
	}
	return cmd("STRLEN", it.key)
}

func (r *reader) judgeLength(it *item, reply any) error {
	if code(reply) != "" {
		return reply.(error)
	}
	number, _ := reply.(int64)
	length := int(number)
	least := length
	if it.kind == "string" {
		it.size = length
	} else {
		it.members = length
		least = 2 * length
	}
	if least > r.options.MaxValue {
		it.outcome = tooLarge
	}
	return nil
}

func askMemory(it *item) command { return cmd("MEMORY", "USAGE", it.key, "SAMPLES", 0) }

// noteMemory stores the reply of MEMORY USAGE as the item's size. The size is 0 if the server has refused that command.
func noteMemory(it *item, reply any) error {
	used, _ := reply.(int64)
	it.size = int(used)
	return nil
}

// mostMemory returns the most memory that Redis can use for a collection with this many members that fits into MaxValue.
func (r *reader) mostMemory(members int) int64 {
	limit := int64(r.options.MaxValue)
	return min(2*limit+memberOverhead*int64(members), maxOverhead*limit) + keyOverhead
}

// measureBloated measures collections whose MEMORY USAGE suggests that they exceed MaxValue, and returns those that fit after
// all. That happens because a hash table stays large long after most members were removed. A collection is scanned only if
// no page of the scan can be huge.
func (r *reader) measureBloated(items []item) (fitting []item, err error) {
	items, err = r.sift(items, askEncoding, judgeEncoding)
	if err != nil {
		return nil, err
	}
	items, err = r.sift(items, askSample, r.judgeSample)
	if err != nil {
		return nil, err
	}
	for _, part := range inParts(items) {
		measured, err := r.measurePages(part)
		if err != nil {
			return nil, err
		}
		fitting = append(fitting, measured...)
	}
	return withFraming(fitting), nil
}

func askEncoding(it *item) command { return cmd("OBJECT", "ENCODING", it.key) }

// judgeEncoding marks a collection with an excessive MEMORY USAGE as too large if its encoding is compact, such as a
// listpack. Such an encoding has no unused space, and a scan would return all of it in one reply.
func judgeEncoding(it *item, reply any) error {
	encoding, known := reply.([]byte)
	if known && string(encoding) != "hashtable" && string(encoding) != "skiplist" {
		it.outcome = tooLarge
	}
	return nil
}

// askSample asks what a collection would take if all members were like its first.
func askSample(it *item) command { return cmd("MEMORY", "USAGE", it.key, "SAMPLES", 1) }

// judgeSample marks a collection as too large if its first member may be huge, or if the other members are. It compares
// MEMORY USAGE from one sample with that from all members. Both include the hash table, so only the members differ.
func (r *reader) judgeSample(it *item, reply any) error {
	likeFirst, _ := reply.(int64)
	switch {
	case reply == nil:
		it.outcome = ended
	case likeFirst/int64(it.members) > r.mostMemory(1), int64(it.size)-likeFirst > r.mostMemory(it.members):
		it.outcome = tooLarge
	}
	return nil
}

// measure finds the exact stored sizes of collections, and returns those that fit into MaxValue. It keeps each reply small.
func (r *reader) measure(items []item) ([]item, error) {
	for i := range items {
		if items[i].size == 0 {
			items[i].size = guessedKeyBytes + guessedMemberBytes*items[i].members
		}
	}
	var fitting []item
	for _, part := range inParts(items) {
		hashes, others := split(part, func(it item) bool { return it.kind == "hash" && it.members <= fewFields })
		hashes, err := r.measureFields(hashes)
		if err != nil {
			return nil, err
		}
		others, err = r.measurePages(others)
		if err != nil {
			return nil, err
		}
		fitting = append(append(fitting, hashes...), others...)
	}
	return withFraming(fitting), nil
}

// withFraming adds the protocol overhead to the items' measured sizes, so that they estimate the replies that carry them.
func withFraming(items []item) []item {
	for i := range items {
		items[i].size += framingBytes * items[i].members
	}
	return items
}

// grow adds bytes to an item's measured size, and marks the item as too large once that exceeds MaxValue.
func (r *reader) grow(it *item, bytes int) {
	it.size += bytes
	if it.size > r.options.MaxValue {
		it.outcome = tooLarge
	}
}

// measureFields measures hashes without reading a value, since a single one may be huge.
func (r *reader) measureFields(hashes []item) ([]item, error) {
	askFields := func(it *item) command { return cmd("HKEYS", it.key) }
	hashes, err := r.sift(hashes, askFields, func(it *item, reply any) (err error) {
		it.value, err = redis.Values(reply, nil)
		it.size = it.storedSize()
		return err
	})
	if err != nil {
		return nil, err
	}
	var commands []command
	var owners []*item
	for i := range hashes {
		for _, field := range hashes[i].value {
			commands = append(commands, cmd("HSTRLEN", hashes[i].key, field))
			owners = append(owners, &hashes[i])
		}
		hashes[i].value = nil
	}
	err = r.pipeline(commands, func(i int, reply any) error {
		if code(reply) != "" && code(reply) != "WRONGTYPE" { // WRONGTYPE is reported later, when the value is read
			return r.failed(reply.(error))
		}
		length, _ := reply.(int64)
		r.grow(owners[i], withLength(int(length)))
		return nil
	})
	return r.skipJudged(hashes), err
}

// walk is the progress of the scan that measures one collection.
type walk struct {
	cursor string
	seen   map[string]bool // the members counted so far, because a scan may list one twice
}

// measurePages measures collections by scanning them, and returns those that fit into MaxValue. It stops a scan as soon as
// its collection exceeds that limit.
func (r *reader) measurePages(items []item) (fitting []item, err error) {
	walks := make(map[string]*walk)
	for i := range items {
		items[i].size = headerBytes
		walks[string(items[i].key)] = &walk{cursor: "0", seen: make(map[string]bool)}
	}
	for len(items) > 0 {
		askPage := func(it *item) command {
			w := walks[string(it.key)]
			// Double the members seen with each page, as long as the reply fits into this item's share of replyBytes.
			mean := it.size/max(len(w.seen), 1) + framingBytes
			count := min(len(w.seen), replyBytes/len(items)/mean, batchKeys)
			return cmd(collections[it.kind].scan, it.key, w.cursor, "COUNT", max(count, 1))
		}
		items, err = r.sift(items, askPage, func(it *item, reply any) error {
			return r.addPage(it, walks[string(it.key)], reply)
		})
		if err != nil {
			return nil, err
		}
		var finished []item
		finished, items = split(items, func(it item) bool { return walks[string(it.key)].cursor == "0" })
		fitting = append(fitting, finished...)
	}
	return fitting, nil
}

func (r *reader) addPage(it *item, w *walk, reply any) error {
	page, err := redis.Values(reply, nil)
	if err != nil {
		return err
	}
	var parts [][]byte
	if _, err := redis.Scan(page, &w.cursor, &parts); err != nil {
		return err
	}
	width := 2
	if it.kind == "set" {
		width = 1
	}
	for member := range slices.Chunk(parts, width) {
		if w.seen[string(member[0])] {
			continue
		}
		w.seen[string(member[0])] = true
		r.grow(it, withLength(len(member[0])))
		switch it.kind {
		case "hash":
			r.grow(it, withLength(len(member[len(member)-1])))
		case "zset":
			r.grow(it, scoreBytes)
		}
	}
	return nil
}
