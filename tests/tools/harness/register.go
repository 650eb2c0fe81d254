package harness

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// The calls on a key are checked against a register that may lose its value at any time. So a
// read that finds nothing is always right, and one that finds a value must find the newest.
//
// A SetIf must follow directly on what its read has seen. That is so too if the read found
// nothing, and then it does not matter what the cache had forgotten. So the register does not
// compare values. It knows the reads since which nothing was written. A loaded value is a SetIf
// that depends on the start of its loader.

// registerState is what the model knows of a key.
type registerState struct {
	value string  // "" is none
	tags  TagSet  // of the value
	ended TagSet  // while the value is unknown: tags that it does not have
	valid readSet // reads since which nothing was written
}

// readSet has a bit for each read that a SetIf depends on.
type readSet uint64

const maxReads = 64

// never is the end of a call whose outcome is not known: it may take effect at any time, or not
// at all.
const never = int64(1) << 62

// unknown is the value of a key at the start of a period, before a read has found one.
const unknown = "?"

// step is an operation of the model. In reads a read has its own bit, a Set that of the read
// that it depends on, and an invalidation those that it ends.
type step struct {
	kind  CallKind // CallDelete is a Clear too
	value string
	tags  TagSet
	reads readSet
}

var register = porcupine.Model{
	Init: func() any { return registerState{value: unknown} },
	Step: func(state, in, _ any) (bool, any) {
		s, i := state.(registerState), in.(step)
		switch i.kind {
		case CallGet:
			if i.value != "" && s.value == unknown && s.ended&i.tags == 0 {
				s = registerState{value: i.value, tags: i.tags, valid: s.valid}
			}
			s.valid |= i.reads
			return i.value == "" || i.value == s.value, s
		case CallInvalidate:
			s.valid &^= i.reads
			if s.value == unknown {
				s.ended |= i.tags
			} else if s.tags&i.tags != 0 {
				s.value, s.tags = "", 0
			}
			return true, s
		}
		return i.reads == 0 || s.valid&i.reads != 0, registerState{value: i.value, tags: i.tags}
	},
	DescribeOperation: func(in, _ any) string { return fmt.Sprintf("%+v", in) },
}

// Operations are what is checked of a key's calls in a period in which P1 is promised.
//
// These are the reads in the period that found a value, as a miss is always right, and the
// acknowledged writes in it. A Set that failed, or that began or ended outside of the period,
// may have taken effect at any time after its call, or never. It counts only if a read found
// its value. Such a Delete or Clear explains no value, so it is left out. The key may have a
// value from before the period.
type Operations struct {
	In     Span
	found  map[string]bool   // values that were certainly there in the period
	tags   map[string]TagSet // of all values
	list   []porcupine.Operation
	checks int      // how many operations the register may refuse
	ends   []TagSet // for each bit of a readSet: the tags whose invalidation ends it
}

func operationsIn(records []CallRecord, in Span) []porcupine.Operation {
	o := Operations{In: in, found: make(map[string]bool), tags: make(map[string]TagSet)}
	o.findValues(records)
	before := false
	for i := range records {
		if d := &records[i]; d.Kind == CallSet {
			o.tags[d.Value] = d.Tags
			before = before || d.Call < in.From
		}
	}
	for i := range records {
		o.add(&records[i])
	}
	if o.checks == 0 {
		return nil
	}
	if !before { // the key has no value at the start
		o.list = append(o.list, porcupine.Operation{Input: step{kind: CallDelete}, Call: -2, Return: -1})
	}
	o.endReads()
	return o.list
}

// findValues notes the values that a read in the period has found, or that a conditional write in it depends on.
// If a SetIf has written such a value, then the value that it depends on was there too.
func (o *Operations) findValues(records []CallRecord) {
	replaced := make(map[string]string) // by the value of a SetIf
	var seen []string
	for i := range records {
		d := &records[i]
		isConditional := d.After != nil && !d.Refused()
		if isConditional {
			replaced[d.Value] = d.After.Value
		}
		if isConditional && o.Within(d) {
			seen = append(seen, d.After.Value)
		}
		if d.Kind == CallGet && o.Within(d) {
			seen = append(seen, d.Value)
		}
	}
	for _, value := range seen {
		for value != "" && !o.found[value] {
			o.found[value] = true
			value = replaced[value]
		}
	}
}

func (o *Operations) Within(d *CallRecord) bool {
	return d.Call >= o.In.From && d.Ret < o.In.To && !d.Pending
}

func (o *Operations) add(d *CallRecord) {
	s, end := step{kind: d.Kind, value: d.Value, tags: d.Tags}, int64(d.Ret)
	if !o.Within(d) {
		over := d.Ret < o.In.From && !d.Pending // it took effect before the period
		if d.Kind != CallSet || over || d.Call >= o.In.To || !o.found[d.Value] {
			return
		}
		end = never
	}
	switch {
	case d.Kind == CallGet:
		if d.Value == "" {
			return
		}
		o.checks++
		s.tags = o.tags[d.Value]
	case d.Refused():
		return
	case d.After != nil && d.After.Call >= o.In.From && len(o.ends) < maxReads:
		o.checks++
		s.reads = 1 << len(o.ends)
		read := step{value: d.After.Value, tags: o.tags[d.After.Value], reads: s.reads}
		if o.ends = append(o.ends, read.tags); read.value == "" {
			o.ends[len(o.ends)-1] = d.Tags
		}
		o.step(d.After, read, int64(d.After.Ret))
	}
	o.step(d, s, end)
}

func (o *Operations) step(d *CallRecord, s step, end int64) {
	o.list = append(o.list, porcupine.Operation{ClientId: d.Client, Input: s, Call: int64(d.Call), Return: end})
}

// endReads lets invalidations end reads. A SetIf depends on the tags of the value that it
// replaces, and on those of its own value.
func (o *Operations) endReads() {
	for i := range o.list {
		s := o.list[i].Input.(step)
		for bit, tags := range o.ends {
			if s.kind == CallInvalidate && tags&s.tags != 0 {
				s.reads |= 1 << bit
			}
		}
		o.list[i].Input = s
	}
}
