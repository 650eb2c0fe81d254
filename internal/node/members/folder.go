package members

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/codec"
	"github.com/peercache/peercache/internal/node/datadir"
	"github.com/peercache/peercache/internal/node/peers"
	"github.com/peercache/peercache/internal/node/roster"
	"github.com/peercache/peercache/internal/node/tasks"
	"github.com/peercache/peercache/internal/protocol"
)

// folder is what a node with a data folder knows of the others that have one. Members.mu guards it.
type folder struct {
	status   datadir.Status
	heard    map[protocol.Member]heard
	needs    datadir.Needs
	outcome  Restart
	waitEnds time.Duration // 0 before the wait has begun
	copied   bool          // another node has the same folder, and this one must take a new number

	// See folder_late.go.
	ledger     datadir.Ledger
	keepUntil  time.Duration     // until then the store keeps deletions for a file
	lacksUntil time.Duration     // and the versions of expired entries
	skipped    bool              // the outcome only says that this node has begun without the files of others
	restoredAt uint64            // the version of the stop whose file this node has restored, or 0
	dropped    uint64            // the ledger's DropUpTo that the store has got
	missed     []*datadir.Missed // of nodes that have served apart; not applied yet
	merging    *merging          // nil if the node has no restored copies that the cluster has yet to merge

	// See folder_leave.go.
	lastTable   []roster.Record // the members of the last table in which one was active
	takingOver  bool            // a member has begun to leave
	unfitBefore uint64          // see logUnfit
}

// heard is what is known of another node.
type heard struct {
	datadir.Status // its Sequence is 0 if there is none
	at             time.Duration
	invited        bool // it was told that it may join
	handsOver      bool // it has begun to leave
}

// heardFor is how long a node is remembered that has asked this one, and that the roster does not have yet.
const heardFor = 5 * time.Second

// Restart says what has become of a node's file.
type Restart struct {
	Restored int            // values
	Fault    *datadir.Fault // why the node serves without its file, or nil
	Aside    string         // the name of the file that is set aside, if there is one
	Joined   bool           // a cluster served already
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
	renamed := note.Name != cfg.Name
	note.Name = cfg.Name
	cfg.Clock.Observe(note.Clock) // so its deletions are newer than the entries of a late file
	self.Folder, self.Run = note.Folder, note.Run+1
	*f = folder{
		status: datadir.Status{ID: cfg.ID, Note: note, Renamed: renamed}, outcome: Restart{Fault: fault},
		heard: make(map[protocol.Member]heard), needs: make(datadir.Needs), ledger: datadir.NewLedger(note.Folder),
	}
}

// Memory returns the parts of the node that a folder saves.
func (m *Members) Memory() datadir.Memory {
	return datadir.Memory{Store: m.Store, Caches: m.Caches, Slots: m.Slots, Clock: m.Clock}
}

// OnFolder takes the status of another node, and answers with this node's.
func (m *Members) OnFolder(from protocol.Member, body []byte) ([]byte, error) {
	theirs, err := datadir.DecodeStatus(from, body)
	if err != nil {
		return nil, err
	}
	if m.Folder == nil {
		return nil, errNoFolder
	}
	m.mu.Lock()
	mine := m.folderStatus()
	m.hearStatus(theirs, mine.Phase == datadir.Serving)
	m.mu.Unlock()
	m.dropDoubted()
	return mine.Append(nil), nil
}

// swapStatus tells a node this one's status, and reports whether it has answered with its own.
func (m *Members) swapStatus(ctx context.Context, p *peers.Peer) bool {
	mine := Query(m, func(*roster.Roster) datadir.Status { return m.folderStatus() })
	b, err := p.Call(ctx, codec.KindFolder, mine.Append(nil), tellFor)
	if err != nil {
		return false
	}
	theirs, err := datadir.DecodeStatus(p.ID, b)
	if err != nil {
		return false
	}
	m.mu.Lock()
	m.hearStatus(theirs, false)
	m.mu.Unlock()
	m.dropDoubted()
	return true
}

// swapStatusWithAll swaps statuses with all others that have a folder, and returns those that have answered.
func (m *Members) swapStatusWithAll(ctx context.Context) (answered map[protocol.Member]bool) {
	var mu sync.Mutex // guards answered
	answered = make(map[protocol.Member]bool)
	tasks.Each(slices.Values(Query(m, (*roster.Roster).Others)), func(o roster.Record) {
		if p := m.Peers.Get(o.ID); p != nil && o.Folder != 0 && m.swapStatus(ctx, p) {
			mu.Lock()
			defer mu.Unlock()
			answered[o.ID] = true
		}
	})
	return answered
}

// swapStatusSoon swaps statuses with a member, and tries until it has answered or is gone. The goroutine ends then.
func (m *Members) swapStatusSoon(o *roster.Record) {
	if m.Folder == nil || o.Folder == 0 || !codec.HasHistories.In(o.Speaks) {
		return
	}
	id := o.ID
	m.Tasks.Go(func(ctx context.Context) {
		for wait := 10 * time.Millisecond; ctx.Err() == nil; wait = min(2*wait, time.Second) {
			p := m.Peers.Get(id)
			if p == nil || m.swapStatus(ctx, p) {
				return
			}
			tasks.Sleep(ctx, wait)
		}
	})
}

// hearStatus keeps a status unless a newer one has come before. mu is held.
func (m *Members) hearStatus(s datadir.Status, invited bool) {
	f := &m.folder
	h := f.heard[s.ID]
	h.invited = h.invited || invited
	if s.Sequence > h.Sequence {
		h.Status, h.at = s, m.Clock.Uptime()
		f.copied = f.copied || f.status.MustRenumber(&s)
		m.compareHistory(&s)
	}
	f.heard[s.ID] = h
	m.progress()
}

// folderStatus returns what this node tells the others now. mu is held.
func (m *Members) folderStatus() datadir.Status {
	own := &m.folder.status
	own.Sequence++
	if own.Phase < datadir.Serving && slices.Contains(m.View().Table.Active, m.ID) {
		own.Phase = datadir.Serving
	}
	s := *own
	s.Age, s.DropUpTo = m.Folder.Age(), m.folder.ledger.DropUpTo
	if s.Phase >= datadir.Serving {
		s.Needs, s.Age = m.needsNow(), 0
	}
	if s.Phase >= datadir.Going {
		m.folder.ledger.Fill(&s.History, m.Clock.Uptime())
	}
	return s
}

// needsNow returns the nodes that this one would need if it left now. mu is held.
func (m *Members) needsNow() []datadir.Need {
	now := m.Clock.Uptime()
	m.trackFolders(now)
	return m.folder.needs.List(m.folder.status.Folder, now)
}

// applyToFolder notes the changes of the members, before the slots get the next table. mu is held.
func (m *Members) applyToFolder(e *roster.Effects) {
	if m.Folder == nil {
		return
	}
	now := m.Clock.Uptime()
	for _, d := range e.Departed {
		if !d.Left {
			m.folder.ledger.Lost(datadir.Need{Name: d.Name, Folder: d.Folder, Run: d.Run}, now)
		}
	}
	if e.Table != nil || len(e.Departed) > 0 {
		m.trackFolders(now)
	}
	if e.Table != nil {
		m.noteLastTable(e.Table)
		m.checkKeepers(e.Table)
	}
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
			f.ledger.Member(o.Name, o.Folder)
		}
	}
	m.trackLedger(now)
}

func (m *Members) setPhase(p datadir.Phase) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.folder.status.Phase = p
}
