package harness

import (
	"fmt"
	"strconv"

	"github.com/anishathalye/porcupine"
)

// Each Add of a key adds another power of two. So a sum tells which Adds it has, and none can be
// lost or counted twice without being seen. The cache may forget a counter at any time: then the
// next sum has none of the earlier Adds.

// maxAdds is how many powers of two a number of 64 bits has room for.
const maxAdds = 62

// unknownSum is a counter's value at the start of a period.
const unknownSum = int64(-1)

// addition is an operation on a counter: an Add, or a read with own 0.
type addition struct {
	own   int64 // the number that was added
	sum   int64 // the result
	maybe int64 // Adds of unknown outcome
}

var counter = porcupine.Model{
	Init: func() any { return unknownSum },
	Step: func(state, in, _ any) (bool, any) {
		sum, i := state.(int64), in.(addition)
		others := i.sum &^ i.own
		more := others &^ sum
		kept, forgotten := others&sum == sum, others&sum == 0
		return i.sum&i.own == i.own && (sum == unknownSum || more&^i.maybe == 0 && (kept || forgotten)), i.sum
	},
	DescribeOperation: func(in, _ any) string { return fmt.Sprintf("%+v", in) },
}

// countsIn returns the operations on a counter in a period in which P1 is promised.
func countsIn(records []CallRecord, in Span) (list []porcupine.Operation) {
	before, maybe := false, int64(0)
	for i := range records {
		if d := &records[i]; d.Kind == CallAdd {
			before = before || d.Call < in.From
			if d.Pending || d.Call < in.From && d.Ret >= in.From || d.Ret >= in.To {
				maybe |= d.Delta
			}
		}
	}
	if !before {
		list = append(list, porcupine.Operation{Input: addition{}, Call: -2, Return: -1})
	}
	for i := range records {
		d := &records[i]
		if d.Pending || d.Value == "" || d.Call < in.From || d.Ret >= in.To {
			continue
		}
		sum, err := strconv.ParseInt(d.Value, 10, 64)
		if err != nil {
			sum = unknownSum
		}
		list = append(list, porcupine.Operation{ClientId: d.Client, Input: addition{d.Delta, sum, maybe}, Call: int64(d.Call), Return: int64(d.Ret)})
	}
	return list
}
