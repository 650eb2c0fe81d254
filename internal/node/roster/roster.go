// Package roster decides who is a member of the cluster.
//
// A Roster is a plain state machine. It has no lock, no clock, no goroutine and no
// connection. The node calls one method for each event: gossip has named a member, a
// member has refused a connection, this node turns active. Then Effects returns what
// the node has to do: switch the slots to another table, meet a member, log a loss.
//
//   - record.go says what members tell each other about a member. encode.go and sign.go have its bytes.
//   - heard.go takes such records in.
//   - silence.go finds silent members, and quorum.go counts those that are needed to go on without them.
//   - gone.go takes members out and remembers them, and absent.go waits for them.
//   - inquiry.go asks the members about a departure that this node has not witnessed.
//   - missing.go says whether a lost member may come back with old entries.
//   - meet.go finds out whether two members served the same slots without each other.
//   - table.go makes the list of members that the slots work with.
//   - age.go tells new members from old ones, which keep extra backups.
//   - wave.go makes one table for nodes that join or leave together.
//   - crowd.go spares many nodes the dials that they do not need yet.
//   - stopped.go keeps the table after a pause of the process, and unmerged.go decides about its copies then.
//   - settings.go says whether members may serve together, and older.go has the rules beside older members.
//   - list.go answers questions about the members.
//   - client.go has the roster of a client, and resume.go what a data folder needs.
package roster

import (
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// Roster is what a node knows about the members. Use New.
//
// It learns of them from gossip, from the members themselves (each tells all others its
// state), and from exchanges of whole lists between two nodes whose tables differ. It
// forgets a member that only an exchange has named, unless gossip confirms it.
type Roster struct {
	self   Record
	others map[protocol.Member]*other
	gone   map[protocol.Member]*departed
	absent map[protocol.Member]*Loss

	patience time.Duration // see SetPatience
	// lastQuorum is the last Effects.Quorum, and beatAt the time of the last Beat.
	lastQuorum int
	beatAt     time.Duration
	// lateFor is how much longer this node is no witness, because it was paused or starved.
	lateFor time.Duration
	// absentAt is when others could last have served without this node, because it was paused or heard no quorum; 0: never.
	absentAt time.Duration

	// table is the last one that Effects returned.
	table *Table
	seats seats
	// lostAt is when a member was last taken out of the table without its goodbye; below
	// zero: never.
	lostAt time.Duration
	// barred is when the last answer to the pings of such a member stops counting.
	barred  time.Duration
	ended   []protocol.Member // see Table.Ended
	stop    stop
	inquiry inquiry
	// silence is the limit that applied at the last Beat.
	silence time.Duration
	// awaited are members that have to be in the first table of this node, see resume.go.
	awaited []protocol.Member
	// willLeave: this node has told the others that it is about to leave, see resume.go.
	willLeave bool
	wave      wave

	// seeks: this node's Join names a member that was never found.
	seeks     bool
	missing   map[protocol.Member]Absence // members that others miss
	forgetAt  time.Duration               // when deletions need not be remembered any more
	fencedAt  time.Duration               // when Fence was last high enough; below zero: it was logged
	out       Effects                     // of the events since the last call of Effects
	relink    bool                        // out.Others is needed
	nextTable nextTable
}

// other is another member.
type other struct {
	Record
	gossiped  bool          // gossip lists it
	firsthand bool          // gossip or the member itself has named it, and not only others
	suspected bool          // gossip reports it dead, and this node is trying it
	until     time.Duration // when it is forgotten unless gossip names it
	meeting   bool          // this node is asking for its terms
	met       bool          // the two have compared their terms: it is in the next table
	returned  bool          // it was taken out of the table, and is back
	takenAnew bool          // all slots were taken anew because of it
	// known: it was in this node's table when this one became active. Of such a pair, neither
	// serves a slot without the other's grant.
	known bool
	// waitsForWave: it has told its terms, and comes into the table with the rest of its wave.
	waitsForWave bool
	neededSoon   bool // see crowd.go
	// confirmedVersion is the highest one that this node has let it use, see ConfirmVersion.
	confirmedVersion uint64
	upheldUntil      time.Duration // by then the answers to its pings have stopped counting
	watched          bool          // it was heard once, see silence.go
	silent           time.Duration // how long this node has run since it last heard the member
	waited           time.Duration // how much of that this node has run on time
	unsteadyFor      time.Duration // how much longer it is no witness, because it was silent itself
	voter            bool          // it counts towards half of the members, see quorum.go
	absentAt         time.Duration // see Roster.absentAt; as far as this node has heard
	seatedAt         time.Duration // when it was met
	answeredAt       time.Duration // when this node sent the last ping that it has answered
	retaken          uint64        // byThem, as far as the slots have been taken anew for it
	question         question      // see inquiry.go
	drops

	// These are from its last ping, see codec.Ping.
	late            bool
	patience        time.Duration
	expectedVersion uint64
}

const (
	// hearsayFor is how long the roster keeps a member that gossip does not list. After that it has
	// to answer this node.
	hearsayFor = 15 * time.Second
	// rememberedFor is how long a member that left is remembered. One that was lost is
	// remembered for as long as there is room: it may be alive, and come back.
	rememberedFor = 10 * time.Minute
	maxGone       = 4096

	// TickEvery is the time between two calls of Tick.
	TickEvery = 500 * time.Millisecond
)

// New returns the roster of a node that knows nobody yet. seeks says that its Join names
// other members.
func New(self Record, seeks bool) *Roster {
	r := &Roster{
		self: self, seeks: seeks, lostAt: -1,
		others:  make(map[protocol.Member]*other),
		gone:    make(map[protocol.Member]*departed),
		absent:  make(map[protocol.Member]*Loss),
		missing: make(map[protocol.Member]Absence),
	}
	r.table = new(Table)
	r.table = r.newTable()
	r.setKeepDeletions(0)
	return r
}

// Effects are what the node has to do, in the order of the fields. It holds its lock
// until the table is in place, so that all slots get the tables in the same order.
type Effects struct {
	// Raise is a version that the clock must pass before the next table. A member that is
	// not in that table any more may have used it.
	Raise uint64
	// Observe is like Raise, but comes from a member without the fence, whose clock need not be followed however far ahead it is.
	Observe uint64
	// Quorum is how many members must answer this node's pings, itself included, or 0.
	Quorum int
	// Awaits: a member was dropped for its silence, and the patience lasts.
	Awaits bool
	// KeepDeletions is for the store, see missing.go. It is set before the next table: from
	// then on a Clear does not wait for the lost member.
	KeepDeletions bool
	// TellState: tell all members this node's state, before they get its takes.
	TellState bool
	// Others are all other members, if links to them have to be opened, closed or
	// connected; otherwise nil.
	Others []Contact
	// Forget: the copies from before a stop are dropped with Table, which is not nil then.
	Forget bool
	// Table is the new table for the slots; nil: the last one stays.
	Table *Table

	Departed  []Departure // members that were in the table and are gone
	Explained []Departure // see Departure.Unexplained
	Joined    []Record    // members that came into the table

	// The rest is for after the lock.

	Found       []Record          // members that are new here
	Meet        []Record          // compare terms with these members, see Met
	Try         []protocol.Member // try these members: gossip does not list them
	Probe       []Record          // try these members: their connections are silent
	Ping        []Record          // the same, but only by gossip
	Return      []Record          // try these members until they answer, see Refused
	Exchange    []protocol.Member // swap lists of members with these
	Ask         []protocol.Member // swap lists and compare terms with these members, see Asked
	LookUp      bool              // look Join up and try what is found, see LookedUp
	Round       uint64            // of the inquiry, for Ask and LookUp
	Full        bool              // a member was ignored: there are too many
	FenceTooLow int               // the number of active members, if Fence is too low for it
	Spread      bool              // put this node's record into gossip
}

// Effects returns what has to be done about the events since the last call. overdue
// says that the process was stopped and has not asked yet what it missed. Then the table
// has to wait.
func (r *Roster) Effects(overdue bool) Effects {
	if r.relink {
		r.out.Others = make([]Contact, 0, len(r.others))
		for _, o := range r.others {
			r.out.Others = append(r.out.Others, r.contactOf(o))
		}
		r.relink = false
	}
	r.pursueInquiry()
	maySwitch := !overdue && r.goOn()
	if maySwitch {
		r.finishWave()
	}
	if maySwitch && r.nextTable.wanted && !r.awaits() {
		r.out.Table = r.switchTable()
	}
	r.out.Quorum = r.quorum()
	if !maySwitch { // the slots still serve under the old table
		r.out.Quorum = max(r.out.Quorum, r.lastQuorum)
	}
	r.lastQuorum = r.out.Quorum
	r.out.Awaits = r.AwaitsAny()
	for _, o := range r.others {
		if r.self.InTable() && o.InTable() && !o.met && !o.meeting && !o.waitsForWave {
			o.meeting = true
			r.out.Meet = append(r.out.Meet, o.Record)
		}
	}
	out := r.out
	r.out = Effects{KeepDeletions: out.KeepDeletions}
	return out
}

// changed notes that the members have changed.
func (r *Roster) changed() { r.relink, r.nextTable.wanted = true, true }

// Advance moves this node on to a state. It returns false if the node is that far
// already.
func (r *Roster) Advance(to State) bool {
	if r.self.State >= to {
		return false
	}
	r.self.State = to
	for _, o := range r.others {
		if to == Active && o.InTable() {
			r.seat(o)
			o.known = true
			o.voter = true
		}
		if to >= Leaving { // its last grants carry the versions that it has confirmed
			r.out.Raise = max(r.out.Raise, o.confirmedVersion)
		}
	}
	r.out.TellState = to != Left // the goodbye follows when this node has stopped to serve
	r.changed()
	return true
}

// Tick forgets members that gossip has not confirmed, and those that are long gone.
// seeks says whether an entry of Join still leads to no member.
func (r *Roster) Tick(now time.Duration, seeks bool) {
	for id, o := range r.others {
		switch {
		case o.gossiped || now < o.until:
		case o.firsthand: // it stays if it answers
			o.until = now + hearsayFor
			r.out.Try = append(r.out.Try, id)
		default:
			r.drop(now, o, departed{})
		}
	}
	for id, g := range r.gone {
		if now >= g.at+rememberedFor && (g.ended || g.State < Active) {
			delete(r.gone, id)
		}
	}
	r.tickWave(now)
	r.seekOn(now, seeks)
	r.setKeepDeletions(now)
	r.checkFence(now)
}

// Contact says who and where another member is.
type Contact struct {
	ID         protocol.Member
	Name, Addr string
	Connect    bool // false: known from others only, and not to be dialled yet
	MayWait    bool // no call needs the connection yet
}
