package gossip

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// Kind says what happened to a member.
type Kind string

// The kinds of events.
const (
	Joined  Kind = "joined"  // it is a member now
	Updated Kind = "updated" // its metadata changed
	Left    Kind = "left"    // it said goodbye
	Failed  Kind = "failed"  // it stopped answering
)

func (k Kind) String() string { return string(k) }

// Member is another node of the cluster.
type Member struct {
	ID   string
	Addr string // host:port of its gossip
	Meta []byte // what it says about itself; read only
}

// Event is something that happened to a member. The first event of a member is Joined. After
// Left or Failed the next one, if any, is Joined again.
type Event struct {
	Kind   Kind
	Member Member
}

// How many members that failed are remembered, and for how long.
const (
	maxLost = 256
	lostFor = 24 * time.Hour
)

// members has the current members, those that failed, and what OnEvent has not heard yet.
// memberlist calls it with its own lock held, so no method waits.
type members struct {
	wake chan struct{} // there is news

	mu   sync.Mutex // guards all below
	now  map[string]Member
	news map[string]Event      // for each member what OnEvent has not received yet, as one event
	lost map[string]lostMember // by their addresses
	any  bool                  // there has been a member
}

// lostMember is a member that failed.
type lostMember struct {
	id      string
	since   time.Time
	refused uint64 // the last node that was refused at its address, see hashID
}

func newMembers() *members {
	return &members{
		wake: make(chan struct{}, 1),
		now:  make(map[string]Member), news: make(map[string]Event), lost: make(map[string]lostMember),
	}
}

// happened takes what memberlist says about a member.
func (ms *members) happened(kind Kind, m Member) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if _, here := ms.now[m.ID]; !here && kind != Joined {
		return
	}
	ms.now[m.ID], ms.any = m, true
	delete(ms.lost, m.Addr)
	if kind == Failed {
		ms.noteLost(m)
	}
	gone := kind == Left || kind == Failed
	if gone {
		delete(ms.now, m.ID)
	}
	switch before := ms.news[m.ID].Kind; {
	case before == Joined && gone:
		delete(ms.news, m.ID) // it came and went unseen
		return
	case before == Joined:
		kind = Joined
	case before != "" && kind == Joined:
		kind = Updated // it was gone for a moment
	}
	ms.news[m.ID] = Event{kind, m}
	tasks.Signal(ms.wake)
}

// noteLost is called with mu held.
func (ms *members) noteLost(m Member) {
	if len(ms.lost) == maxLost {
		oldest := slices.MinFunc(slices.Collect(maps.Keys(ms.lost)), func(a, b string) int { return ms.lost[a].since.Compare(ms.lost[b].since) })
		delete(ms.lost, oldest)
	}
	ms.lost[m.Addr] = lostMember{id: m.ID, since: time.Now()}
}

// SearchFor searches at a lost node's address, as for a member that has failed. It is for a node that
// the caller has known in another way, before gossip has named it.
func (g *Gossip) SearchFor(m Member) {
	if len(g.members.at(m.Addr)) > 0 {
		return
	}
	g.members.mu.Lock()
	g.members.noteLost(m)
	g.members.mu.Unlock()
	g.Search()
}

// next returns the next event for OnEvent. ok is false if there is none.
func (ms *members) next() (e Event, ok bool) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for id, e := range ms.news {
		delete(ms.news, id)
		return e, true
	}
	return Event{}, false
}

// hasRoomFor reports whether id is a member or may become one.
func (ms *members) hasRoomFor(id string) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	_, here := ms.now[id]
	return here || len(ms.now) < MaxMembers
}

// lostAddrs returns the addresses of the members that failed. The search tries them again. If a
// network splits, each side takes the members of the other side for dead. memberlist forgets the
// dead after 30 seconds, and the sides would never find each other again.
func (ms *members) lostAddrs() []string {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	maps.DeleteFunc(ms.lost, func(_ string, m lostMember) bool { return time.Since(m.since) > lostFor })
	return slices.Collect(maps.Keys(ms.lost))
}

// hadAny reports whether this node has ever had a member.
func (ms *members) hadAny() bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	return ms.any
}

// hasAt reports whether a present member has an address.
func (ms *members) hasAt(addr string) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for _, m := range ms.now {
		if m.Addr == addr {
			return true
		}
	}
	return false
}

// at returns the IDs of the present and the lost members with an address.
func (ms *members) at(addr string) (ids []string) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	for id, m := range ms.now {
		if m.Addr == addr {
			ids = append(ids, id)
		}
	}
	if m, ok := ms.lost[addr]; ok {
		ids = append(ids, m.id)
	}
	return ids
}

// refuse notes that a node was refused at a lost member's address, and reports whether that is news.
// The search goes on there, because the address may come back to this cluster.
func (ms *members) refuse(addr string, node uint64) bool {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	m, ok := ms.lost[addr]
	if !ok || m.refused == node {
		return false
	}
	m.refused = node
	ms.lost[addr] = m
	return true
}

// forget drops the lost member that was at addr.
func (ms *members) forget(addr string) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	delete(ms.lost, addr)
}

// Members returns the other members, sorted by ID. OnEvent may not have heard yet of the last
// changes.
func (g *Gossip) Members() []Member {
	g.members.mu.Lock()
	defer g.members.mu.Unlock()
	return slices.SortedFunc(maps.Values(g.members.now), func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
}

// deliverEvents calls OnEvent until the node is closed.
func (g *Gossip) deliverEvents() {
	for g.life.Context().Err() == nil {
		if e, ok := g.members.next(); ok {
			g.cfg.OnEvent(e)
			continue
		}
		select {
		case <-g.life.Context().Done():
		case <-g.members.wake:
		}
	}
}
