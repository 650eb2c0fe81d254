//go:build long

package gate

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
	"github.com/peercache/peercache/internal/node/base/hlc"
	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/retry"
	"github.com/peercache/peercache/internal/protocol"
)

// A call can see a new table a moment before the owner's slots have it. No later table wakes that call.
func TestPausesStartOverUnderANewTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New(Config{Clock: hlc.New(hlc.Host{}, 1), Tasks: tasks.New()})
		old, next := new(members.View), new(members.View)
		refusedUnder := []*members.View{old, old, old, old, old, next, next}
		var began []int64
		err := g.Repeat(t.Context(), Timing{Deadline: time.Minute}, func(when Timing) Outcome {
			began = append(began, when.Now.Milliseconds())
			if len(began) > len(refusedUnder) {
				return Outcome{}
			}
			return Outcome{Attempt: retry.Attempt{Status: protocol.NotMine}, View: refusedUnder[len(began)-1]}
		})
		want := []int64{0, 10, 30, 70, 150, 250, 260, 280}
		if err != nil || !slices.Equal(began, want) {
			t.Errorf("the attempts begin at %v ms, want %v: %v", began, want, err)
		}
	})
}
