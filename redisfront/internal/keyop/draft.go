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
	// editCost is about what an edit takes beside its entry.
	editCost = 64
	// leastWaste is how many bytes of replaced entries even a small draft may keep.
	leastWaste = 64 << 10
)

// draft is a hash, a set or a sorted set while commands work on it: its stored bytes, and the edits since.
// If each command rewrote the stored bytes, filling a collection would take quadratic time.
//
// A command works on a copy of its record's draft, and saves that if it succeeds. Edits are only appended,
// so an earlier copy stays valid. That is how a failed command or a stopped script changes nothing.
//
// A position below len(body) is that of a stored entry. Position len(body)+i is edits[i].
type draft struct {
	record *Record // of the command that runs
	kind   kind
	body   []byte
	edits  []edit
	index  *index

	count     int  // of the members, with the edits
	size      int  // of the stored form, with the edits
	waste     int  // bytes that the edits have replaced
	overflows bool // the command has added more than a value may have
}

// member is what a draft has for a name. A member of a hash is a field.
type member struct {
	name    []byte
	value   []byte // of a field, or the stored form of a score
	entry   []byte // the stored form of both
	place   int    // the position at which it was added, which orders a hash or a set
	present bool
}

// edit gives the member at a place a new entry, or removes it.
type edit struct {
	entry   []byte
	place   int32
	removes bool
}

// index is a hash table from a name to its last position. A Go map would copy each name, which costs
// more than a short pipeline gains. All copies of a draft share one index.
type index struct {
	stored []int32 // the positions in the body that it covers
	// partial says that these are only enough for the first command, which is often the last.
	partial bool
	cells   []int32 // a position plus 1, or 0; under half are in use
	edits   int     // how many are in the cells
}

var indexSeed = maphash.MakeSeed()

// openDraft returns the record's collection for a command with these arguments.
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
		} else if d.index.edits > len(d.edits) { // these were taken back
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

// cell returns the cell of the index that has a name, or the empty one where it belongs.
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

// put adds the member that find has just returned, or replaces its value.
func (d *draft) put(m member, value []byte) {
	if limit := d.record.MaxValue; limit > 0 && d.size-d.record.Size() > limit {
		d.overflows = true // the command fails, so its other members need no memory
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

// remove takes a member that is present.
func (d *draft) remove(m member) {
	d.count--
	d.replace(m, edit{entry: m.entry, place: int32(m.place), removes: true})
}

func (d *draft) replace(old member, e edit) {
	if old.present {
		d.size -= len(old.entry)
		d.waste += len(old.entry) + editCost
	}
	if len(d.edits) == cap(d.edits) { // append grows a long slice in small steps, with much garbage
		d.edits = slices.Grow(d.edits, len(d.edits))
	}
	d.edits = append(d.edits, e)
}

// save makes the draft that of its record, and returns reply. An empty one deletes the key.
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

// splice replaces a part of the body with an entry, or with nothing.
type splice struct {
	from, to int
	entry    []byte
}

// splices returns the edits in the order of their places. New members go to the end, but in a sorted set.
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
	return bytes.Join(append(parts, d.body[at:]), nil) // unlike make, it does not clear the memory first
}
