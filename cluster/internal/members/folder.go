package members

import (
	"maps"
	"slices"
	"time"

	"github.com/peercache/peercache/cluster/internal/authority"
	"github.com/peercache/peercache/cluster/internal/datadir"
	"github.com/peercache/peercache/cluster/internal/roster"
	"github.com/peercache/peercache/internal/protocol"
)

// folder is what a node with a data folder knows of the others that have one. Members.mu guards it.
type folder struct {
	status   datadir.Status
	heard    map[protocol.Member]heard
	needs    datadir.Needs
	outcome  Restart
	waitEnds time.Duration // 0 before the wait has begun

	takingOver  bool   // a member has begun to leave
	unfitBefore uint64 // see logUnfit
}

// heard is what is known of another node.
type heard struct {
	datadir.Status // its Sequence is 0 if there is none
	at             time.Duration
	invited        bool // it was told that it may join
	leaves         bool // it has begun to leave
}

// heardFor is how long a node is remembered that has asked this one, and that the roster does not have yet.
const heardFor = 5 * time.Second

// Restart says what has become of a node's file.
type Restart struct {
	Restored int            // values
	Fault    *datadir.Fault // why the node serves without its file, or nil
	Aside    string         // the name of the file that is set aside, if there is one
}

// Restart returns what has become of the file. It is empty without a folder.
func (m *Members) Restart() Restart {
	return Query(m, func(*roster.Roster) Restart { return m.folder.outcome })
}

// open prepares the exchange of statuses, and adds the folder to this node's record.
func (f *folder) open(cfg *Config, self *roster.Record) {
	if cfg.Folder == nil {
		return
	}
	note, fault := cfg.Folder.Found()
	note.Name = cfg.Name
	self.Folder, self.Run = note.Folder, note.Run+1
	*f = folder{
		status: datadir.Status{ID: cfg.ID, Note: note}, outcome: Restart{Fault: fault},
		heard: make(map[protocol.Member]heard), needs: make(datadir.Needs),
	}
}

// Memory returns the parts of the node that a folder saves.
func (m *Members) Memory() datadir.Memory {
	return datadir.Memory{Store: m.Store, Caches: m.Caches, Slots: m.Slots, Clock: m.Clock}
}

// OnFolder takes the status of a starting node, and answers with this node's.
func (m *Members) OnFolder(from protocol.Member, body []byte) ([]byte, error) {
	theirs, err := datadir.DecodeStatus(from, body)
	if err != nil {
		return nil, err
	}
	if m.Folder == nil {
		return nil, errNoFolder
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	mine := m.folderStatus()
	m.hearStatus(theirs, mine.Phase == datadir.Serving)
	return mine.Append(nil), nil
}

// hearStatus keeps a status unless a newer one has come before. mu is held.
func (m *Members) hearStatus(s datadir.Status, invited bool) {
	h := m.folder.heard[s.ID]
	if s.Sequence > h.Sequence {
		h.Status, h.at = s, m.Clock.Uptime()
	}
	h.invited = h.invited || invited
	m.folder.heard[s.ID] = h
}

// folderStatus returns what this node tells the others now. mu is held.
func (m *Members) folderStatus() datadir.Status {
	own := &m.folder.status
	own.Sequence++
	if own.Phase < datadir.Serving && slices.Contains(m.View().Table.Active, m.ID) {
		own.Phase = datadir.Serving
	}
	s := *own
	if s.Age = m.Folder.Age(); s.Phase >= datadir.Serving {
		s.Needs, s.Age = m.needsNow(), 0
	}
	return s
}

// needsNow returns the nodes that this one would need if it left now. mu is held.
func (m *Members) needsNow() []datadir.Need {
	now := m.Clock.Uptime()
	m.trackFolders(now)
	return m.folder.needs.List(m.folder.status.Folder, now)
}

// trackFolders brings the needs up to date, and forgets the statuses of nodes that are gone. mu is held.
func (m *Members) trackFolders(now time.Duration) {
	if m.Folder == nil {
		return
	}
	f := &m.folder
	maps.DeleteFunc(f.heard, func(id protocol.Member, h heard) bool {
		return m.roster.Gone(id) || m.Peers.Get(id) == nil && now >= h.at+heardFor
	})
	m.logUnfit(false)
	f.needs.Prune(now)
	quorum := m.Fence > 0 && m.Authority.MayAnswer()
	for _, g := range m.roster.Formers() {
		fate := datadir.MayServe
		if g.Stopped || quorum && now > g.At+authority.FenceFor+fenceMargin {
			fate = datadir.Stopped
		} else if g.Died {
			fate = datadir.Died
		}
		f.needs.Gone(datadir.Need{Name: g.Name, Folder: g.Folder, Run: g.Run, Fate: fate}, g.At)
	}
	for _, o := range append(m.roster.Others(), m.roster.Self()) {
		x := datadir.Need{Name: o.Name, Folder: o.Folder, Run: o.Run}
		if o.State == roster.Leaving {
			x.Fate = datadir.Stopped
		}
		if o.InTable() {
			f.needs.Member(x, now)
		}
	}
}

func (m *Members) setPhase(p datadir.Phase) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.folder.status.Phase = p
}
