//go:build long

package protocol

import (
	"slices"
	"strconv"
)

// operation is a kind of write. The search knows from these properties how to make the call, and what a read may
// return afterwards. An operation that promises more has its checks in the file that its row names.
type operation struct {
	name string    // in traces
	call WriteCall // what the owner gets, before callOf adds the key and the value

	deletes  bool // it removes the key's value at the owner
	clears   bool // it goes to all members instead, and removes all values
	byTag    bool // with clears: only those with the tag
	blind    bool // it needs no old value, so an owner that is in doubt about that must execute it
	adds     bool // it adds its delta to a sum
	stamped  bool // it has a Stamp, so its caller may send it again
	waited   bool // it has a Since
	byLoader bool // it is the result of a loader, which a read starts

	again string // of an edit: the arguments of its repeated attempts, if they differ
}

var (
	doSet    = &operation{name: "set", blind: true}
	doDelete = &operation{name: "delete", call: WriteCall{Op: OpDelete}, deletes: true, blind: true}
	doClear  = &operation{name: "clear", clears: true}
	doLoad   = &operation{name: "load", byLoader: true}

	doInvalidate   = &operation{name: "invalidation", clears: true, byTag: true}                                        // tags_test.go
	doRemove       = &operation{name: "remove", call: WriteCall{Op: OpDelete, Reports: true}, deletes: true}            // report_test.go
	doSetIf        = &operation{name: "set-if"}                                                                         // condition_test.go
	doStampedSet   = &operation{name: "stamped set", stamped: true}                                                     // once_test.go
	doWaitedSet    = &operation{name: "waited set", waited: true}                                                       // order_test.go
	doSetIfPresent = &operation{name: "set-if-present", call: WriteCall{If: Condition{Kind: IfPresent}}, stamped: true} // presence_test.go
	doSetIfAbsent  = &operation{name: "set-if-absent", call: WriteCall{If: Condition{Kind: IfAbsent}}, stamped: true}   // presence_test.go
	doAdd          = &operation{name: "add", call: WriteCall{Op: OpAdd}, adds: true}                                    // adds_test.go
	doTouch        = &operation{name: "touch", call: WriteCall{Op: OpTouch, TTL: later, KeepsAge: true}}                // touch_test.go
	doRefresh      = &operation{name: "refresh", byLoader: true}                                                        // touch_test.go
)

func (o *operation) removes() bool { return o.deletes || o.clears }

// scope returns what the operation clears.
func (o *operation) scope() Scope {
	if o.byTag {
		return Scope{Cache: ref.Cache, Tag: theTag[0]}
	}
	return Scope{Cache: ref.Cache}
}

// ops are the writes of a case, four at most.
type ops []*operation

// replace returns a copy with one operation in place of another.
func (list ops) replace(old, with *operation) ops {
	list = slices.Clone(list)
	for i := range list {
		if list[i] == old {
			list[i] = with
		}
	}
	return list
}

func (sc *scenario) has(kind *operation) bool { return slices.Contains(sc.calls.writes, kind) }

// write returns the operation of a write. The number 0 stands for a delete that a node continues by itself.
func (sc *scenario) write(id uint8) *operation {
	if id == 0 {
		return doDelete
	}
	return sc.calls.writes[id-1]
}

// eachWrite yields the writes with their numbers.
func (sc *scenario) eachWrite(yield func(uint8, *operation) bool) {
	for i, kind := range sc.calls.writes {
		if !yield(uint8(i+1), kind) {
			return
		}
	}
}

// callOf returns the part of a write's call that does not depend on earlier events.
func (sc *scenario) callOf(id uint8, call Call) WriteCall {
	c := sc.write(id).call
	c.Call, c.Ref, c.Tags, c.Deadline = call, ref, sc.tagsOf(id), never
	switch c.Op {
	case OpSet:
		c.Value = values[id]
	case OpAdd:
		c.Delta = deltas[id]
	case OpEdit:
		if sc.write(id).adds {
			c.Value = strconv.AppendInt(nil, deltas[id], 10)
		}
	case OpDelete:
		c.Expires = sc.calls.deletesExpire
	}
	return c
}

// hasBegun reports whether a write with that property has begun.
func (r *runner) hasBegun(w *world, property func(*operation) bool) bool {
	for id, kind := range r.sc.eachWrite {
		if property(kind) && w.ops[id].state != unborn {
			return true
		}
	}
	return false
}
