//go:build long

package protocol

import "time"

// With calls.insertsRow, the database has no row for the key, so loaders find nothing, and the owner remembers that.
// The application inserts the row just before it invalidates the tag, deletes the key or clears the cache. A read
// that begins after that call has returned must not be told that there is no row.
//
// A remembered miss also overwrites: once a reader has got it, no earlier value may come back.

const staleMiss = "a read gets a loader's miss from before the row was inserted"

// lacksRow reports whether a loader that starts now finds nothing.
func (r *runner) lacksRow(w *world) bool {
	return r.sc.calls.insertsRow && !r.hasBegun(w, (*operation).removes)
}

// hearMiss checks the answer to a read. If it names a turn, the reader's node may share that turn's miss.
func (r *runner) hearMiss(w *world, g *reading, a *Answer, known uint8) {
	sharesMiss := a.Status == Loading && a.Turn != 0 && a.Turn == uint64(w.missedTurn)
	if g.needsRow && (a.Status == Missing || sharesMiss) {
		w.why = staleMiss
	}
	for k := range w.know {
		if r.sc.calls.insertsRow && a.Status == Missing && known>>k&1 == 1 {
			w.know[k].stale |= g.older[k]
		}
	}
}

// isRemembered tells by its time left a remembered miss from one that ends as it is stored.
func isRemembered(left time.Duration) bool { return left > 1 }

func (e *encoder) miss(negative bool, left time.Duration) {
	e.bit(negative)
	if negative {
		e.bit(isRemembered(left))
	}
}

func missCases() []scenario {
	inserts := func(name string, removal *operation, tables []tableSpec, order [4][]int) scenario {
		return scenario{
			name:   "miss + " + name,
			tables: tables, tableOrder: order,
			calls:  workload{writes: ops{removal, doLoad}, writers: inB, reads: 2, loads: true, insertsRow: true},
			config: settings{noNearCopies: true},
		}
	}
	stays, moves := [4][]int{{0}, {0}}, [4][]int{{0, 1}, {0, 1}}
	impatient := inserts("tag, readers do not wait", doInvalidate, []tableSpec{abA}, stays)
	impatient.calls.impatient = true
	failover := inserts("tag, crash of the owner, backup", doInvalidate, []tableSpec{abAB, onlyB}, [4][]int{{0}, {0, 1}})
	failover.members.crash = inA
	failover.switchAfter[nodeB] = []need{hasCrashed}

	// The first value has no tag, so only the miss of its refresh removes it.
	refresh := workload{
		writes: ops{doSet, doInvalidate, doRefresh}, untagged: 1 << 1, writers: inA,
		reads: 3, readers: inB, loads: true, insertsRow: true,
	}
	return []scenario{
		inserts("tag", doInvalidate, []tableSpec{abA}, stays),
		inserts("tag, backup", doInvalidate, []tableSpec{abAB}, stays),
		inserts("tag, A->B", doInvalidate, []tableSpec{abA, abB}, moves),
		inserts("delete, backup", doDelete, []tableSpec{abAB}, stays),
		inserts("clear, backup", doClear, []tableSpec{abAB}, stays),
		impatient,
		failover,
		{
			name:   "miss of a refresh + tag, backup",
			tables: []tableSpec{abAB}, tableOrder: stays,
			start:  initial{written: true},
			calls:  refresh,
			config: settings{noNearCopies: true},
		},
		{
			name:        "miss of a refresh + tag, C is apart with the value",
			tables:      []tableSpec{ownAC, abA, {members: inC, owner: nodeC}, ownA},
			tableOrder:  [4][]int{{0, 1, 3}, {0, 1, 3}, {0, 2, 3}},
			switchAfter: [4][]need{{nothing, wasBack}, {nothing, readsAreOver}, {readsAreOver, readsAreOver}},
			start:       initial{written: true},
			calls:       refresh,
			config:      settings{noNearCopies: true},
			apart:       partition{secondSide: inC, meetAgain: inABC},
			search:      method{skipsLiveness: true}, // the members wait for the reads
		},
	}
}
