//go:build long

package journal

import (
	"slices"
	"testing"

	"github.com/peercache/peercache/internal/protocol"
)

func TestCrowdIsAskedAgainOnlyWhenOneAnswerCounts(t *testing.T) {
	all := &table{members: []protocol.Member{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}}
	withStranger := append(slices.Clone(all.members), 11)
	r := newRound(1)
	for i, step := range []struct {
		answer         []protocol.Member
		asked, lacking int
	}{{withStranger, 9, 9}, {withStranger, 1, 9}, {all.members, 9, 0}} {
		asked := 0
		r.askLacking(all, func(ids []protocol.Member) {
			for _, id := range ids {
				asked++
				r.noteAnswer(id, &message{members: step.answer}, 0)
			}
		})
		if lacking := len(r.lacking(all)); asked != step.asked || lacking != step.lacking {
			t.Errorf("step %d: %d asked and %d lacking, want %d and %d", i, asked, lacking, step.asked, step.lacking)
		}
	}
}
