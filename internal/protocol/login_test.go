//go:build long

package protocol

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/cache"
)

// adasEnd has ended the sessions of one user.
type adasEnd struct {
	oneEnd
	version uint64
}

const ada, bob uint64 = 0xada << 48, 0xb0b << 48

func (e adasEnd) EndedAt(_ cache.Ref, tags []uint64) uint64 {
	if len(tags) > 0 && tags[0] == ada {
		return e.version
	}
	return 0
}

// searchSaves tries all orders of four saves of a key, each for one of two users, and of an end on the other side of a partition.
func searchSaves() (why, where string) {
	const saves = 4
	at := func(step int) uint64 { return uint64(step+1) << counterBits }
	for users := range 1 << saves {
		for savesBeforeEnd := range saves + 1 {
			n := holding(slotCopy{term: ourTerm})
			ends := adasEnd{version: at(2 * savesBeforeEnd)}
			n.shared.Ends = ends
			var e cache.Entry
			hasEnded := false
			for i := range saves {
				user := []uint64{ada, bob}[users>>i&1]
				c := WriteCall{Op: OpSet, Ref: ref, Tags: []uint64{user}, Keep: 1}
				e = n.slot.history.entryOf(&c, &e, at(2*i+1), 0, now)
				hasEnded = user == ada && (i < savesBeforeEnd || hasEnded)
				if !hasTags(&e, c.Tags) {
					return "a repeated Set is not confirmed", ""
				}
			}
			where = fmt.Sprintf("users %04b, %d saves before the end", users, savesBeforeEnd)
			switch deleted := loggedInBy(&e) <= ends.EndedAt(ref, e.Tags); {
			case hasEnded && !deleted:
				return endedStays, where
			case deleted && !hasEnded:
				return livingLost, where
			}
		}
	}
	return "", ""
}

func TestSearchSaves(t *testing.T) {
	if why, where := searchSaves(); why != "" {
		t.Errorf("%s: %s", why, where)
	}
}
