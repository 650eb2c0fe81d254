package roster

type condition byte

const (
	healthy condition = '.'
	paused  condition = 'p'
	starved condition = 's' // its timers fire late, and it neither reads nor sends
	cutOff  condition = 'c' // it reaches only the others that are cut off
	lagging condition = 'w' // it is heard, but the answers to its pings, and its own answers, come too late to count
	crashed condition = 'x'
	unborn  condition = '-'

	// These count as crashed, but nothing refuses connections at their addresses.
	vanished  condition = 'v' // its kernel has closed the connections, as that of a pod does
	unpowered condition = 'd'

	// These are for deploys.
	copying       condition = 'j' // it starts, and is joining until the phase ends
	leaving       condition = 'l' // it is told to leave, and goes on with that in later phases
	leavingCutOff condition = 'k'
	givingUp      condition = 'q' // it says goodbye without a handover, which counts as a crash
	left          condition = 'o'
)

// bounds describe a cluster and its schedules.
type bounds struct {
	name              string
	founders, joiners int
	backups, fence    int
	wave              bool // the joiners form one, also if some never come
	hearsay           bool // a node hears of a member from the others before it dials that member
	splitDNS          bool // with lookups: Join lists only the nodes in reach, so a minority serves after the patience
	lookups           bool // Join lists the nodes that run, and an ended one for a while
	gossipPasses      bool // a partition stops only connections
	lateDials         bool // after a partition, signs of life arrive some beats before a dial finds a dropped member
	dayAfter          int  // unless it is 0, a day passes in each phase after so many beats
	conditions        string
	crashes, leaves   int
	farewell          farewell
	phases            int
	lengths           []int // of a phase, in beats and ascending
}

var searches = []bounds{
	{name: "two", founders: 2, backups: 1, conditions: ".pscx", crashes: 1, phases: 2, lengths: []int{1, 7, 18, 32}},
	{name: "two pause", founders: 2, backups: 1, conditions: ".p", phases: 4, lengths: []int{1, 7, 18, 32}},
	{name: "three", founders: 3, backups: 1, conditions: ".pscx", crashes: 2, phases: 2, lengths: []int{4, 10, 32}},
	{name: "three pause", founders: 3, backups: 1, conditions: ".px", crashes: 1, phases: 3, lengths: []int{1, 10, 32}},
	{name: "three cut", founders: 3, backups: 1, conditions: ".c", phases: 3, lengths: []int{1, 4, 10, 18}},
	{name: "three fenced", founders: 3, backups: 1, fence: 2, conditions: ".pcx", crashes: 1, phases: 2, lengths: []int{4, 10, 32}},
	{name: "three fenced, two restart", founders: 3, joiners: 2, backups: 1, fence: 2, conditions: ".pcx", crashes: 2, farewell: byWord, phases: 3, lengths: []int{11}},
	{name: "five fenced", founders: 5, backups: 1, fence: 3, conditions: ".pcx", crashes: 2, phases: 2, lengths: []int{6, 11, 32}},
	{name: "five fenced and cut", founders: 5, backups: 1, fence: 3, conditions: ".c", phases: 3, lengths: []int{2, 6, 11, 32}},
	{name: "two fenced, for a day", founders: 2, backups: 1, fence: 2, dayAfter: 28, conditions: ".pc", phases: 3, lengths: []int{4, 32}},
	{name: "three fenced, for a day", founders: 3, backups: 1, fence: 2, dayAfter: 28, conditions: ".pc", phases: 2, lengths: []int{4, 32}},
	{name: "five fenced, for a day", founders: 5, backups: 1, fence: 3, dayAfter: 28, conditions: ".c", phases: 2, lengths: []int{6, 32}},
	{name: "three and a joiner", founders: 3, joiners: 1, backups: 1, conditions: ".pc", phases: 2, lengths: []int{3, 10}},
	{name: "three and a joiner, by hearsay", founders: 3, joiners: 1, hearsay: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{10, 32}},
	{name: "three and a wave", founders: 3, joiners: 2, wave: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{3, 10}},
	{name: "four", founders: 4, backups: 1, conditions: ".pcx", crashes: 1, phases: 2, lengths: []int{4, 10}},
	{name: "four, dialed late", founders: 4, lateDials: true, backups: 1, conditions: ".pcs", phases: 2, lengths: []int{4, 8}},
	{name: "four, lagging", founders: 4, lateDials: true, backups: 1, conditions: ".pw", phases: 2, lengths: []int{8, 32}},
	{name: "five, dialed late", founders: 5, lateDials: true, backups: 1, conditions: ".pc", phases: 2, lengths: []int{8}},
	{name: "five", founders: 5, backups: 1, conditions: ".pcx", crashes: 2, phases: 2, lengths: []int{9}},
	{name: "two pods", founders: 2, lookups: true, backups: 1, conditions: ".pcvd", crashes: 1, phases: 3, lengths: []int{1, 10, 32}},
	{name: "three pods", founders: 3, lookups: true, backups: 1, conditions: ".pcvd", crashes: 2, phases: 2, lengths: []int{1, 10, 32}},
	{name: "three pods and a joiner", founders: 3, joiners: 1, lookups: true, backups: 1, conditions: ".cv", crashes: 1, phases: 2, lengths: []int{10, 32}},
	{name: "three cut for long", founders: 3, backups: 1, conditions: ".c", phases: 3, lengths: []int{1, 21, 22, 32}},
	{name: "three without TCP", founders: 3, joiners: 1, backups: 1, gossipPasses: true, conditions: ".cl", leaves: 2, farewell: byWord, phases: 3, lengths: []int{32}},
	{name: "three fenced without TCP", founders: 3, joiners: 1, backups: 1, fence: 2, gossipPasses: true, conditions: ".cl", leaves: 1, farewell: byWord, phases: 3, lengths: []int{11, 32}},
	{name: "five crash in a pause", founders: 5, backups: 1, conditions: ".px", crashes: 2, phases: 2, lengths: []int{1, 7, 16}},
}

func (w *world) enter(conditions string) {
	w.enteredAt = w.now
	var cut nodeSet
	for i, c := range []condition(conditions) {
		w.change(i, c)
		if c == cutOff || c == leavingCutOff {
			cut.add(i)
		}
	}
	shifts := cut != 0 && w.lastCut != 0 && cut != w.lastCut
	hasJoiner := w.living()>>w.founders != 0
	w.shifted = w.shifted || shifts
	w.shiftedLate = w.shiftedLate || shifts && w.outwaits && hasJoiner
	w.lastCut = cut
}
