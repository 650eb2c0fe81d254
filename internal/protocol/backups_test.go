//go:build long

package protocol

// Tables with one backup. The name has the owner and then its backups.
var (
	ownAB = tableSpec{members: inABC, owner: nodeA, backups: inB}
	ownAC = tableSpec{members: inABC, owner: nodeA, backups: inC}
	ownBC = tableSpec{members: inABC, owner: nodeB, backups: inC}
	ownCA = tableSpec{members: inABC, owner: nodeC, backups: inA}
	ownCB = tableSpec{members: inABC, owner: nodeC, backups: inB}
	abAB  = tableSpec{members: inAB, owner: nodeA, backups: inB}
	abBA  = tableSpec{members: inAB, owner: nodeB, backups: inA}
	bcBC  = tableSpec{members: inBC, owner: nodeB, backups: inC}
	bcCB  = tableSpec{members: inBC, owner: nodeC, backups: inB}
	acAC  = tableSpec{members: inAC, owner: nodeA, backups: inC}
	onlyB = tableSpec{members: inB, owner: nodeB}
	onlyC = tableSpec{members: inC, owner: nodeC}
	// A and B know of a joiner.
	knownAB = tableSpec{members: inAB, owner: nodeA, backups: inB, joining: inC}
	// Tables with two backups.
	ownABC = tableSpec{members: inABC, owner: nodeA, backups: inBC}
)

// backupCases have one backup and no crash.
func backupCases() []scenario {
	joins := []tableSpec{abAB, ownCA}
	leaves := []tableSpec{ownAB, {members: inABC, owner: nodeB, backups: inC, leaving: inA}, bcBC}
	leavesToC := []tableSpec{ownAB, {members: inABC, owner: nodeC, backups: inB, leaving: inA}, bcCB}
	leaveSeq := [4][]int{{0, 1}, {0, 1, 2}, {0, 1, 2}}
	leaveNeed := [4][]need{nil, {nothing, hasLeft}, {nothing, hasLeft}}
	return []scenario{
		{
			name:   "stable, backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doSet, doDelete}, writers: inBC, reads: 2},
			want:  promises{setSurvives: false},
		},
		{
			name:   "clear stable, backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doClear, doSet}, writers: inBC, reads: 2},
		},
		{
			name:   "join, set, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true, nearCopies: inB},
			calls:   workload{writes: ops{doSet, doSet}, writers: inABC, reads: 2},
			members: churn{join: inC},
			want:    promises{setSurvives: true},
		},
		{
			name:   "join, set+del, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true, nearCopies: inB},
			calls:   workload{writes: ops{doSet, doSet, doDelete}, writers: inAC, reads: 1},
			members: churn{join: inC},
		},
		{
			name:   "join, clear, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true, nearCopies: inB},
			calls:   workload{writes: ops{doSet, doClear}, writers: inABC, reads: 2},
			members: churn{join: inC},
		},
		{
			name:   "join, set+clear, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doClear, doSet}, writers: inBC, reads: 1},
			members: churn{join: inC},
		},
		{
			name:   "join of a bystander, clear, backup",
			tables: []tableSpec{abAB, ownAB}, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doClear}, writers: inAB, reads: 2},
			members: churn{join: inC},
		},
		{
			name:   "join of a bystander, set+del, backup",
			tables: []tableSpec{abAB, ownAB}, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doDelete}, writers: inAB, reads: 2},
			members: churn{join: inC},
		},
		{
			name:   "leave, backup",
			tables: leaves, tableOrder: leaveSeq, switchAfter: leaveNeed,
			start:   initial{written: true, nearCopies: inC},
			calls:   workload{writes: ops{doSet, doSet}, writers: inBC, reads: 2},
			members: churn{leave: inA},
			want:    promises{setSurvives: true},
		},
		{
			name:   "leave, set+del, backup",
			tables: leavesToC, tableOrder: leaveSeq, switchAfter: leaveNeed,
			start:   initial{written: true, nearCopies: inC},
			calls:   workload{writes: ops{doSet, doSet, doDelete}, writers: inBC, reads: 1},
			members: churn{leave: inA},
		},
		{
			name:        "leave of a backup",
			tables:      []tableSpec{ownAB, {members: inABC, owner: nodeA, backups: inC, leaving: inB}, acAC},
			tableOrder:  [4][]int{{0, 1, 2}, {0, 1}, {0, 1, 2}},
			switchAfter: [4][]need{{nothing, hasLeft}, nil, {nothing, hasLeft}},
			start:       initial{written: true},
			calls:       workload{writes: ops{doSet, doSet}, writers: inAC, reads: 1},
			members:     churn{leave: inB},
			want:        promises{setSurvives: true},
		},
		{
			name:   "A->B->C, backup",
			tables: []tableSpec{ownAB, ownBC, ownCA}, tableOrder: all(0, 1, 2),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doSet}, writers: inBC, reads: 1},
			want:  promises{setSurvives: true},
		},
		{
			name:   "A->C->A, backup",
			tables: []tableSpec{ownAB, ownCA, ownAB}, tableOrder: all(0, 1, 2),
			start: initial{written: true, nearCopies: inB},
			calls: workload{writes: ops{doSet, doSet}, writers: inBC, reads: 1},
			want:  promises{setSurvives: true},
		},
		{
			name:   "A->C->A, same table again, backup",
			tables: []tableSpec{ownAB, ownCA}, tableOrder: all(0, 1, 0),
			start: initial{written: true, nearCopies: inB},
			calls: workload{writes: ops{doSet, doSet}, writers: inBC, reads: 1},
			want:  promises{setSurvives: true},
		},
		{
			name:       "two joins, different order, backup",
			tables:     []tableSpec{{members: inA, owner: nodeA}, abBA, {members: inAC, owner: nodeC, backups: inA}, ownCB},
			tableOrder: [4][]int{{0, 1, 3}, {1, 3}, {2, 3}},
			start:      initial{written: true},
			calls:      workload{writes: ops{doSet, doSet}, writers: inABC, reads: 1},
			members:    churn{join: inBC},
			want:       promises{setSurvives: true},
		},
		{
			name:   "load + delete, stable, backup",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			calls: workload{writes: ops{doLoad, doDelete}, writers: inABC, reads: 2, loads: true},
		},
		{
			name:   "load + delete, join, backup",
			tables: joins, tableOrder: join(),
			calls:   workload{writes: ops{doLoad, doDelete}, writers: inAB, reads: 1, loads: true},
			members: churn{join: inC},
		},
		{
			name:   "retried set, delete, join, backup",
			tables: joins, tableOrder: join(),
			calls:   workload{writes: ops{doSet, doDelete}, writers: inB, reads: 1, retries: 1},
			members: churn{join: inC},
		},
		{
			name:   "eviction, A->C->B, backup",
			tables: []tableSpec{ownAB, ownCA, ownBC}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inA, reads: 1, readers: inB},
			faults: budget{evictions: 2},
		},
		{
			name:   "eviction, A->C->B, contents fetched, backup",
			tables: []tableSpec{ownAB, ownCA, ownBC}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inA, reads: 1, readers: inB},
			config: settings{emptySyncs: true},
			faults: budget{evictions: 2},
		},
		{
			name:   "eviction, A->C, set+clear, contents fetched, backup",
			tables: []tableSpec{ownAB, ownCA}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doClear}, writers: inA, readers: inABC},
			config: settings{emptySyncs: true},
			faults: budget{evictions: 1},
		},
		{
			name:   "eviction, A->C, set+clear, backup",
			tables: []tableSpec{ownAB, ownCA}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doClear}, writers: inA, readers: inABC},
			faults: budget{evictions: 1},
		},
		{
			name:   "eviction, A->C, sets, two backups",
			tables: []tableSpec{ownAB, {members: inABC, owner: nodeC, backups: inAB}}, tableOrder: all(0, 1),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doSet}, writers: inAC, readers: inABC},
			faults: budget{evictions: 1},
		},
		{
			name:   "eviction of a tombstone, A->C->B, backup",
			tables: []tableSpec{ownAB, ownCA, ownBC}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doDelete}, writers: inA, reads: 1, readers: inB},
			faults: budget{evictions: 2},
		},
		{
			name:   "backup moves B->C, then B takes, evict",
			tables: []tableSpec{ownAB, ownAC, ownBC}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inA, reads: 1, readers: inB},
			faults: budget{evictions: 2},
		},
		{
			name:   "A->C, a new table meanwhile, the old backup evicts",
			tables: []tableSpec{ownABC, ownCA, ownCA}, tableOrder: all(0, 1, 2),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet}},
			config: settings{noNearCopies: true},
			faults: budget{evictions: 1, evictAt: inB},
			want:   promises{setSurvives: true},
		},
		{
			name:   "the owner was stopped during a set, C takes",
			tables: []tableSpec{ownAB, bcCB, ownCB}, tableOrder: [4][]int{{0, 2}, {0, 1, 2}, {0, 1, 2}}, switchAfter: [4][]need{{wasOut}},
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet}, writers: inA},
			config: settings{noNearCopies: true},
			apart:  partition{secondSide: inBC, meetAgain: inABC, paused: inA},
		},
		{
			name:       "join, copied ahead, set, backup",
			tables:     []tableSpec{{members: inAB, owner: nodeA, backups: inB, joining: inC}, ownCA},
			tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			start:      initial{written: true},
			calls:      workload{writes: ops{doSet, doSet}, writers: inB, reads: 1},
			config:     settings{emptySyncs: true},
			members:    churn{join: inC, copyAhead: inC},
			want:       promises{setSurvives: true},
		},
		{
			name:       "join, copied ahead by a backup, set",
			tables:     []tableSpec{{members: inAB, owner: nodeA, backups: inB, joining: inC}, ownAC},
			tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			start:      initial{written: true},
			calls:      workload{writes: ops{doSet, doSet}, writers: inB, reads: 1},
			config:     settings{emptySyncs: true},
			members:    churn{join: inC, copyAhead: inC},
			want:       promises{setSurvives: true},
		},
		{
			name:   "join, copied ahead by a backup, set+del, evict",
			tables: []tableSpec{knownAB, ownAC}, tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doDelete}, writers: inB, reads: 1},
			config:  settings{emptySyncs: true},
			members: churn{join: inC, copyAhead: inC},
			faults:  budget{evictions: 1},
		},
		{
			name:   "join, copied ahead by a backup, a message lost",
			tables: []tableSpec{knownAB, ownAC}, tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inB},
			members: churn{join: inC, copyAhead: inC},
			faults:  budget{lostMessages: 1},
			want:    promises{setSurvives: true},
		},
		{
			name:   "join, copied ahead by a backup, clear",
			tables: []tableSpec{knownAB, ownAC}, tableOrder: [4][]int{{0, 1}, {0, 1}, {0, 1}},
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doClear}, writers: inB, reads: 1},
			config:  settings{emptySyncs: true, sweepsAtOnce: true},
			members: churn{join: inC, copyAhead: inC},
		},
		{
			name:   "leave, copied ahead by the new backup",
			tables: leaves, tableOrder: leaveSeq, switchAfter: leaveNeed,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inB, reads: 1},
			members: churn{copyAhead: inC, leave: inA},
			want:    promises{setSurvives: true},
		},
		{
			name:   "leave, copied ahead by the new backup, set+del",
			tables: leaves, tableOrder: leaveSeq, switchAfter: leaveNeed,
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doDelete}, writers: inC, reads: 1},
			config:  settings{emptySyncs: true},
			members: churn{copyAhead: inC, leave: inA},
			faults:  budget{evictions: 1},
		},
		{
			name:   "a backup was stopped, and nobody missed it",
			tables: []tableSpec{ownAB, ownAB}, tableOrder: all(0, 1),
			start: initial{written: true},
			calls: workload{writes: ops{doSet, doSet}, writers: inAC, reads: 1},
			apart: partition{meetAgain: inABC, paused: inB},
			want:  promises{setSurvives: true},
		},
		{
			name:   "a backup was stopped, and nobody missed it, join",
			tables: []tableSpec{abAB, ownCB, ownCB}, tableOrder: [4][]int{{0, 1, 2}, {0, 1, 2}, {1, 2}},
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet}, writers: inA, reads: 1},
			members: churn{join: inC},
			apart:   partition{meetAgain: inABC, paused: inB},
			want:    promises{setSurvives: true},
		},
		{
			name:   "two alone meet, A owns, backup",
			tables: []tableSpec{{members: inA, owner: nodeA}, {members: inB, owner: nodeB}, abAB}, tableOrder: [4][]int{{0, 2}, {1, 2}},
			calls: workload{writes: ops{doSet}, writers: inB, reads: 1},
			apart: partition{meetAgain: inAB},
			want:  promises{setSurvives: true},
		},
		{
			name:   "two alone meet, B owns, backup",
			tables: []tableSpec{{members: inA, owner: nodeA}, {members: inB, owner: nodeB}, abBA}, tableOrder: [4][]int{{0, 2}, {1, 2}},
			start: initial{written: true},
			calls: workload{writes: ops{doSet, doSet}, writers: inA, reads: 1},
			apart: partition{meetAgain: inAB},
			want:  promises{setSurvives: true},
		},
		{
			name:       "two alone meet, then C owns, backup",
			tables:     []tableSpec{{members: inA, owner: nodeA}, {members: inB, owner: nodeB}, abAB, ownCB},
			tableOrder: [4][]int{{0, 2, 3}, {1, 2, 3}, {3}},
			calls:      workload{writes: ops{doSet}, writers: inB, reads: 0},
			members:    churn{join: inC},
			apart:      partition{meetAgain: inAB},
			want:       promises{setSurvives: true},
		},
		{
			name:   "room for one, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet, doSet}, writers: inAB, reads: 1},
			config:  settings{queueLimit: 1},
			members: churn{join: inC},
			want:    promises{setSurvives: true},
		},
		{
			name:   "join, one set, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inA},
			members: churn{join: inC},
			want:    promises{setSurvives: true},
		},
		{
			name:   "backup moves B->C",
			tables: []tableSpec{ownAB, ownAC}, tableOrder: all(0, 1),
			start: initial{written: true, nearCopies: inC},
			calls: workload{writes: ops{doSet, doSet, doDelete}, writers: inAB, reads: 1},
		},
		{
			name:   "backup moves B->C->B, same table again",
			tables: []tableSpec{ownAB, ownAC}, tableOrder: all(0, 1, 0),
			start: initial{written: true},
			calls: workload{writes: ops{doSet, doSet}, writers: inA, reads: 1},
			want:  promises{setSurvives: true},
		},
		{
			name:   "backup slow, deadlines",
			tables: []tableSpec{ownAB}, tableOrder: all(0),
			start:  initial{written: true},
			calls:  workload{writes: ops{doSet, doSet, doDelete}, writers: inC, reads: 1},
			faults: budget{deadlines: 2},
		},
		{
			name:   "join, set, deadlines, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inAB, reads: 1},
			members: churn{join: inC},
			faults:  budget{deadlines: 1},
			want:    promises{setSurvives: true},
		},
		{
			name:   "join, set, a message lost, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inA, reads: 1},
			members: churn{join: inC},
			faults:  budget{lostMessages: 1},
			want:    promises{setSurvives: true},
		},
		{
			name:   "join, set, a message twice, backup",
			tables: joins, tableOrder: join(),
			start:   initial{written: true},
			calls:   workload{writes: ops{doSet, doSet}, writers: inA, reads: 1},
			members: churn{join: inC},
			faults:  budget{doubledMessages: 1},
			want:    promises{setSurvives: true},
		},
	}
}
