package datadir

import (
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
	"github.com/peercache/peercache/internal/protocol"
)

// Phase is how far a running node has come. The numbers go over the wire.
type Phase uint8

// The phases of a node that has a folder.
const (
	Starting Phase = iota // it looks for members
	Waiting               // it asks Decide what to do
	Loaded                // the same, and it has the entries of its file in memory
	Resuming              // it turns active together with those in Status.With
	Going                 // it turns active without a file
	Serving               // it lets others join
	Stopping              // it lets nobody join any more
)

// Status is what nodes with folders tell each other.
type Status struct {
	ID       protocol.Member // not sent: the connection says it
	Sequence uint64          // of two from one node, the higher is newer
	Phase    Phase
	Late     bool              // its wait is over
	With     []protocol.Member // see Resuming
	// Note is as the node has found it. Its Stage is Saved only while the file may yet be used. From Serving on, it has
	// the Needs of this moment.
	Note
	Age time.Duration // of the note
}

func (s *Status) hasFile() bool { return s.Stage == Saved }

// Append encodes a status.
func (s *Status) Append(b []byte) []byte {
	b = appendNumbers(b, s.Sequence, uint64(s.Phase), bits(s.Late, s.Overridden), uint64(len(s.With)))
	for _, id := range s.With {
		b = codec.AppendMember(b, id)
	}
	return codec.AppendDuration(s.append(b), s.Age)
}

// DecodeStatus reads the status of a member.
func DecodeStatus(from protocol.Member, b []byte) (Status, error) {
	d := codec.NewDecoder(b)
	s := Status{ID: from, Sequence: d.Uvarint(), Phase: Phase(d.UpTo(int(Stopping)))}
	flags := d.Uvarint()
	for range d.Length(8) {
		s.With = append(s.With, d.Member())
	}
	s.Note, s.Age = decodeNote(&d), d.Duration()
	unpack(flags, &s.Late, &s.Overridden)
	return s, d.Err()
}

// Step is what a starting node does next.
type Step uint8

// The steps.
const (
	Wait   Step = iota // and ask the others again
	Refuse             // the file
	Load               // the file, and ask the others again
	Resume             // turn active together with others
	Begin              // a cluster without entries
	Join               // a cluster that serves
)

// Decision is the result of Decide.
type Decision struct {
	Step    Step
	Fault   *Fault            // of Refuse
	Missing []string          // the names of needed nodes that have not come
	With    []protocol.Member // of Resume
}

// Decide returns the next step of a starting node. others are all nodes with folders that it knows. If one of them has not
// answered just now, silent is true.
//
// A node resumes only after it has told all others that it has loaded its file. None of them begins after that. One that
// has decided to begin before says so in its answer.
func Decide(me *Status, others []Status, silent bool) Decision {
	some := func(f func(Status) bool) bool { return slices.ContainsFunc(others, f) }
	ahead := slices.IndexFunc(others, func(o Status) bool {
		return o.Phase == Going || o.Phase == Serving || o.Phase == Resuming && !slices.Contains(o.With, me.ID)
	})
	late := me.Late || some(func(o Status) bool { return o.Late })
	awaited := some(func(o Status) bool { return o.Phase == Resuming && slices.Contains(o.With, me.ID) })
	switch {
	case ahead >= 0 && me.hasFile():
		return Decision{Step: Refuse, Fault: fault(Outdated, "%s serves already", others[ahead].Name)}
	case awaited && !me.hasFile():
		return resume(others)
	case some(func(o Status) bool { return o.Phase == Serving }):
		return Decision{Step: Join}
	case ahead >= 0, silent, some(func(o Status) bool { return o.Phase == Stopping }):
		return Decision{}
	case me.hasFile():
		return withFile(me, others, late || awaited)
	case some(func(o Status) bool { return o.hasFile() || o.Phase == Resuming }):
		return Decision{}
	}
	// Another node may come with a file. Of those that could begin, one goes first.
	d := Decision{Missing: absent(append(notes(others), me.Note))}
	if (late || len(d.Missing) == 0) && !some(func(o Status) bool { return o.Phase == Waiting && o.ID < me.ID }) {
		d.Step = Begin
	}
	return d
}

// withFile is Decide for a node whose file may yet be used.
func withFile(me *Status, others []Status, late bool) Decision {
	missing, f := Judge(&me.Note, notes(others))
	switch {
	case f != nil:
		return Decision{Step: Refuse, Fault: f}
	case len(missing) > 0 && late:
		return Decision{Step: Refuse, Fault: GaveUp(missing)}
	case len(missing) > 0:
		return Decision{Missing: missing}
	case me.Phase != Loaded:
		return Decision{Step: Load}
	case slices.ContainsFunc(others, func(o Status) bool { return o.hasFile() && o.Phase < Loaded }):
		return Decision{}
	}
	return resume(others)
}

// GaveUp returns the fault of a node that has waited in vain.
func GaveUp(missing []string) *Fault {
	return fault(Incomplete, "the wait is over, and these nodes have not come: %s", strings.Join(missing, ", "))
}

func resume(others []Status) Decision {
	d := Decision{Step: Resume}
	for _, o := range others {
		if o.Phase == Loaded || o.Phase == Resuming {
			d.With = append(d.With, o.ID)
		}
	}
	return d
}

func notes(list []Status) (all []Note) {
	for i := range list {
		all = append(all, list[i].Note)
	}
	return all
}

// absent names the nodes that one of these needs, and that are not among them.
func absent(present []Note) (names []string) {
	folders, named := make(map[uint64]bool), make(map[string]bool)
	for _, n := range present {
		folders[n.Folder], named[n.Name] = true, true
	}
	for _, n := range present {
		for _, x := range n.Needs {
			if !folders[x.Folder] && !named[x.Name] {
				names, named[x.Name] = append(names, x.Name), true
			}
		}
	}
	slices.Sort(names)
	return names
}
