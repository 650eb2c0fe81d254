package fleet

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// LateEffect is how long after its start a failed call may still take effect. It is longer
// than any timeout.
const LateEffect = 5 * time.Second

// register knows which values of a key are right. Only one goroutine may use it at a time.
type register struct {
	seq  int    // number of the last change; 0 before the first
	last change // the last one that was acknowledged or read
	// maybe has the failed changes that may have taken effect, or still may.
	maybe []change
	// inFlight is the change whose call has not returned, or nil.
	inFlight *change
}

// change is a write or a delete. The zero change means that the key never existed.
type change struct {
	value int // the number of the write, or 0 after a delete
	at    time.Time
}

// verdict says whether a read was right.
type verdict int

const (
	right verdict = iota
	lost
	wrong
)

// begin returns a new change. The caller passes it to done or to failed.
func (r *register) begin(del bool) change {
	r.seq++
	if del {
		return change{at: time.Now()}
	}
	return change{r.seq, time.Now()}
}

// done records that a change was acknowledged.
func (r *register) done(c change) {
	r.last = c
	r.forget(c.at)
}

// failed records a change that may or may not have taken effect.
func (r *register) failed(c change) { r.maybe = append(r.maybe, c) }

// forget removes the failed changes that cannot take effect after this time.
func (r *register) forget(at time.Time) {
	r.maybe = slices.DeleteFunc(r.maybe, func(c change) bool { return at.Sub(c.at) >= LateEffect })
}

// read judges a read that found the value of a change, or 0 for nothing.
func (r *register) read(found int, begin time.Time) verdict {
	if found == r.last.value {
		return right
	}
	if r.inFlight != nil && found == r.inFlight.value {
		r.last = *r.inFlight
		return right
	}
	i := slices.IndexFunc(r.maybe, func(c change) bool { return c.value == found })
	switch {
	case i >= 0:
		r.last = r.maybe[i]
		r.forget(begin)
		return right
	case found == 0:
		r.last = change{} // count the loss once; the lost value must not return
		return lost
	}
	return wrong
}

// exists reports whether the key must exist.
func (r *register) exists() bool {
	return r.last.value != 0 && !slices.ContainsFunc(r.maybe, func(c change) bool { return c.value == 0 })
}

func keyOf(k int) string { return "key-" + strconv.Itoa(k) }

var filler = strings.Repeat("peercache ", 18)

// valueOf returns about 200 bytes that no other key or change has.
func valueOf(k, seq int) []byte { return fmt.Appendf(nil, "%s %d %s", keyOf(k), seq, filler) }

// seqOf returns the change whose value this is, or 0 for nil.
func seqOf(k int, value []byte) (int, error) {
	if value == nil {
		return 0, nil
	}
	rest, ok := strings.CutPrefix(string(value), keyOf(k)+" ")
	number, tail, _ := strings.Cut(rest, " ")
	seq, err := strconv.Atoi(number)
	if !ok || err != nil || seq <= 0 || tail != filler {
		return 0, fmt.Errorf("%s has the value %.60q, which was never written", keyOf(k), value)
	}
	return seq, nil
}
