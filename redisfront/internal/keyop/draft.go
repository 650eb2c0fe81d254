package keyop

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"math/bits"
	"slices"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

const (
	// editCost estimates the memory overhead of one pending change to a collection, besides the member's bytes.
	editCost = 64
	// leastWaste is how many bytes of superseded entries a collection may always accumulate before it is re-encoded.
	leastWaste = 64 << 10
)

// draft is a hash, a set or a sorted set while commands work on it: its stored bytes, plus a log of pending edits.
// If each command rewrote the stored bytes, filling a collection would take quadratic time.
//
// A command works on a copy of its record's draft, and saves the copy if it succeeds. Edits are only appended,
// so an earlier copy stays valid. That is how a failed command or a stopped script changes nothing.
//
// A position below len(body) is the offset of a stored entry. Position len(body)+i refers to edits[i].
type draft struct {
	record *Record // the record that the current command works on
	kind   kind
	body   []byte
	edits  []edit
	index  *index

	count     int  // the number of members once the edits are applied
	size      int  // the encoded size once the edits are applied
	waste     int  // bytes of entries that edits have superseded
	overflows bool // the current command has added more bytes than a whole value may have
}

// member is the result of looking up a name in a collection: a member of a set or sorted set, or a field of a hash.
type member struct {
	name    []byte
	value   []byte // a hash field's value, or a sorted set member's encoded score
	entry   []byte // the name and the value in their stored encoding
	place   int    // the position at which the member was added, which keeps a hash or set in insertion order
	present bool
}

// edit is a pending change to a collection. It sets or removes the member at one position.
type edit struct {
	entry   []byte
	place   int32
	removes bool
}

// index is a hash table from a member's name to the position of its latest entry. A Go map would copy each name, which
// costs more than a short pipeline gains. All copies of a draft share one index.
type index struct {
	stored []int32 // the offsets of the stored entries that the index covers
	// partial is set while stored covers only the members that the first command names. Often no second one follows.
	partial bool
	cells   []int32 // open-addressed slots: a position plus 1, or 0 if empty; under half are in use
	edits   int     // how many of the draft's edits have been entered into cells
}

var indexSeed = maphash.MakeSeed()

// openDraft returns a working copy of the record's collection, in which the members named in args can be looked up.
// It returns an error reply if the value has another type or is damaged.
func (r *Record) openDraft(k kind, args [][]byte) (*draft, resp.Reply) {
	var wanted sketches
	if r.draft != nil && r.draft.kind == k {
		d := *r.draft
		d.record = r
		if d.index.partial {
			for i := range wanted {
				wanted[i] = true
			}
			all, _, _ := locate(k, d.body, &wanted, make([]int32, 0, d.count))
			*d.index = index{stored: all}
			r.Passes++
		} else if d.index.edits > len(d.edits) { // the index has edits that were rolled back, so rebuild it
			d.index.cells = nil
			r.Passes++
		}
		return &d, resp.Reply{}
	}
	body, problem := r.body(k)
	if failed(problem) {
		return nil, problem
	}
	for _, arg := range args {
		wanted[sketch(arg)] = true
	}
	found, count, ok := locate(k, body, &wanted, nil)
	if !ok || r.Exists && count == 0 {
		return nil, errUnreadable
	}
	x := &index{stored: found, partial: len(found) < count}
	d := draft{record: r, kind: k, body: body, index: x, count: count, size: headerLen + len(body)}
	unedited := d
	r.draft = &unedited
	return &d, resp.Reply{}
}

func (d *draft) find(name []byte) member {
	d.updateIndex()
	position := int(*d.cell(name)) - 1
	switch {
	case position < 0:
		return member{name: name}
	case position < len(d.body):
		return memberAt(d.kind, d.body, position)
	}
	e := d.edits[position-len(d.body)]
	if e.removes {
		return member{name: name}
	}
	m := memberAt(d.kind, e.entry, 0)
	m.place = int(e.place)
	return m
}

func (d *draft) updateIndex() {
	x := d.index
	if least := 2 * (len(x.stored) + len(d.edits)); len(x.cells) <= least {
		x.cells, x.edits = make([]int32, 1<<bits.Len(uint(least))), 0
		for _, position := range x.stored {
			*d.cell(d.nameAt(int(position))) = position + 1
		}
	}
	for ; x.edits < len(d.edits); x.edits++ {
		position := len(d.body) + x.edits
		*d.cell(d.nameAt(position)) = int32(position + 1)
	}
}

// cell returns the hash table slot that holds a member's name, or the empty slot where the name belongs.
func (d *draft) cell(name []byte) *int32 {
	cells := d.index.cells
	for i := maphash.Bytes(indexSeed, name); ; i++ {
		cell := &cells[i&uint64(len(cells)-1)]
		if *cell == 0 || bytes.Equal(d.nameAt(int(*cell)-1), name) {
			return cell
		}
	}
}

func (d *draft) nameAt(position int) (name []byte) {
	if position < len(d.body) {
		name, _ = itemAt(d.body, position)
	} else {
		name, _ = itemAt(d.edits[position-len(d.body)].entry, 0)
	}
	return name
}

// put adds a member with this value, or replaces its value. m must be the latest result of find for that member.
func (d *draft) put(m member, value []byte) {
	if limit := d.record.MaxValue; limit > 0 && d.size-d.record.Size() > limit {
		d.overflows = true // the command will fail, so spend no memory on its remaining members
		return
	}
	if !m.present {
		m.place = len(d.body) + len(d.edits)
		d.count++
	}
	entry := encodeEntry(d.kind, m.name, value)
	d.size += len(entry)
	d.replace(m, edit{entry: entry, place: int32(m.place)})
}

// remove deletes a member, which must be present.
func (d *draft) remove(m member) {
	d.count--
	d.replace(m, edit{entry: m.entry, place: int32(m.place), removes: true})
}

func (d *draft) replace(old member, e edit) {
	if old.present {
		d.size -= len(old.entry)
		d.waste += len(old.entry) + editCost
	}
	if len(d.edits) == cap(d.edits) { // double the capacity, because append grows a long slice in small steps
		d.edits = slices.Grow(d.edits, len(d.edits))
	}
	d.edits = append(d.edits, e)
}

// save commits the draft's edits to its record, and returns reply. It deletes the key if the collection is now empty,
// and returns an error instead if the collection is too large.
func (d *draft) save(reply resp.Reply) resp.Reply {
	r := d.record
	switch {
	case d.overflows || d.size > r.limit():
		return r.tooLarge(TypeOf(header(d.kind, 0)))
	case d.count == 0:
		r.remove()
		return reply
	case !r.Exists:
		r.Stored = header(d.kind, 0)
	}
	r.Exists, r.Changed, r.draft = true, true, d
	if d.waste > max(d.size, leastWaste) {
		r.Flush()
	}
	return reply
}

// splice replaces the bytes from:to of an encoded collection with an entry, or removes them if entry is nil.
type splice struct {
	from, to int
	entry    []byte
}

// splices converts the pending edits to byte-range replacements, sorted by offset. New members of a hash or set go to
// the end, and those of a sorted set go where their score belongs.
func (d *draft) splices() []splice {
	edits := slices.Clone(d.edits)
	slices.SortStableFunc(edits, func(a, b edit) int { return cmp.Compare(a.place, b.place) })
	list := make([]splice, 0, len(edits))
	var scored [][]byte
	for i, e := range edits {
		if i+1 < len(edits) && edits[i+1].place == e.place {
			continue // only the last edit of a member counts
		}
		s := splice{from: len(d.body), to: len(d.body)}
		if s.from > int(e.place) {
			s.from = int(e.place)
			_, _, s.to = entryAt(d.kind, d.body, s.from)
		}
		if !e.removes && d.kind == kindSortedSet {
			scored = append(scored, e.entry)
		} else if !e.removes {
			s.entry = e.entry
		}
		if s.from < s.to || s.entry != nil {
			list = append(list, s)
		}
	}
	list = append(list, insertions(d.body, scored)...)
	slices.SortStableFunc(list, func(a, b splice) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return list
}

func (d *draft) encode() []byte {
	splices, at := d.splices(), 0
	parts := append(make([][]byte, 0, 2*len(splices)+2), header(d.kind, 0))
	for _, s := range splices {
		parts = append(parts, d.body[at:s.from], s.entry)
		at = s.to
	}
	return bytes.Join(append(parts, d.body[at:]), nil) // unlike make, bytes.Join does not zero the memory first
}
