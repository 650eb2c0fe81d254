package pubsub

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/glob"
)

// A node's interest is the number of its subscribers for each channel and pattern. Every peer has a copy.

// kind says whether a name is a channel or a pattern.
type kind int

const (
	byChannel kind = iota
	byPattern
	kinds
)

var (
	kindNames = [kinds]string{"channel", "pattern"}
	maxNames  = [kinds]int{MaxChannels, MaxPatterns}
)

// interestBytes is where a frame of interest ends.
const interestBytes = 32 << 10

// maxSearched limits the sum of searched over a node's patterns, because they are matched while connections wait.
const maxSearched = 32 << 10

// searched returns how many bytes of a pattern may be compared anew at each byte of a channel.
func searched(kind kind, name string) int {
	if kind != byPattern {
		return 0
	}
	_, afterStar, _ := strings.Cut(name, "*")
	return len(afterStar)
}

func matches(pattern, channel string) bool { return glob.Match([]byte(pattern), []byte(channel)) }

// receivers counts the peer's subscribers of a channel.
func (l *link) receivers(channel string) int {
	if !l.heard {
		return 0
	}
	n := l.wants[byChannel][channel]
	for pattern, count := range l.wants[byPattern] {
		if matches(pattern, channel) {
			n += count
		}
	}
	return n
}

func (b *Bus) sendInterest(l *link) {
	for kind := range kinds {
		b.tell([]*link{l}, kind, slices.Collect(maps.Keys(b.local[kind])))
	}
}

// tell sends the present numbers of subscribers for some names.
func (b *Bus) tell(links []*link, kind kind, names []string) {
	var body []byte
	for i, name := range names {
		body = appendNumber(appendString(appendNumber(body, int(kind)), name), len(b.local[kind][name]))
		if len(body) >= interestBytes || i == len(names)-1 {
			e := entry{typ: typeInterest, at: b.now(), body: string(body)}
			for _, l := range links {
				b.enqueue(l, e)
			}
			body = body[:0]
		}
	}
}

// onInterest updates the copy of a peer's interest. It returns false if the frame is malformed.
func (b *Bus) onInterest(l *link, f *frame) bool {
	for d := (decoder{rest: f.body}); d.more(); {
		kind, name, count := d.below(int(kinds)), d.text(MaxName), d.count()
		if l.wants[kind] == nil {
			l.wants[kind] = make(map[string]int)
		}
		if count == 0 {
			delete(l.wants[kind], name)
		} else {
			l.wants[kind][strings.Clone(name)] = count
		}
		if d.failed || len(l.wants[kind]) > maxNames[kind] {
			return false
		}
	}
	b.acknowledge(l, f.seq, "")
	return true
}

// barrier is a caller that waits until the members have acknowledged all earlier frames. This node
// has then also got all that they had queued without a wait.
type barrier struct {
	version uint64
	clients bool // it waits for the clients with subscribers too
	done    chan struct{}
}

// holdsUp reports whether a barrier has to wait for the peer.
func (p *peer) holdsUp(w *barrier) bool {
	l := p.link
	switch {
	case p.idle():
		return false
	case p.client && (!w.clients || !p.awaited && (l == nil || len(l.wants[byChannel])+len(l.wants[byPattern]) == 0)):
		return false
	case l == nil:
		return p.listed || p.awaited
	}
	return !l.heard || l.applied < w.version
}

// pass waits at a new barrier, for RequestTimeout at most. It returns the peers that have not answered.
// The caller holds mu, but not while it waits.
func (b *Bus) pass(ctx context.Context, clients bool) (silent []*peer, err error) {
	b.version++
	w := &barrier{version: b.version, clients: clients, done: make(chan struct{})}
	for _, l := range b.links {
		if clients || !l.peer.client {
			b.enqueue(l, entry{typ: typeInterest, at: b.now(), version: w.version})
		}
	}
	if silent = b.holdingUp(w); len(silent) == 0 {
		return nil, nil
	}
	b.barriers = append(b.barriers, w)
	b.unlock()
	err = await(ctx, w.done, b.host.RequestTimeout)
	b.mu.Lock()
	switch {
	case b.ended:
		return nil, cluster.ErrClosed
	case isClosed(w.done): // a link may have ended since
		return slices.DeleteFunc(b.holdingUp(w), func(p *peer) bool { return p.ended == 0 }), nil
	}
	b.barriers = slices.DeleteFunc(b.barriers, func(o *barrier) bool { return o == w })
	return b.holdingUp(w), err
}

func (b *Bus) holdingUp(w *barrier) (list []*peer) {
	for _, p := range b.peers {
		if p.holdsUp(w) {
			list = append(list, p)
		}
	}
	return list
}

// onApplied notes that a peer has this node's interest. A subscriber that did not wait for that gets its gap now,
// because only now the peer has stopped leaving it out.
func (b *Bus) onApplied(l *link, version uint64) {
	l.applied = version
	for s, needed := range l.doubts {
		if needed <= version {
			delete(l.doubts, s)
			b.gap(s, gapError(l.peer, "has learned of the subscription late"))
		}
	}
	b.progress()
}

// progress wakes the callers that need not wait any more.
func (b *Bus) progress() {
	var blocked [2]bool // without and with clients. Later barriers of that sort wait too.
	b.barriers = slices.DeleteFunc(b.barriers, func(w *barrier) bool {
		sort := &blocked[0]
		if w.clients {
			sort = &blocked[1]
		}
		if *sort = *sort || !b.ended && len(b.holdingUp(w)) > 0; !*sort {
			close(w.done)
		}
		return !*sort
	})
	if !isClosed(b.started) && (b.ended || !b.starting()) {
		close(b.started)
	}
}

// starting reports whether the start of this bus still waits for a peer.
func (b *Bus) starting() bool {
	for _, p := range b.peers {
		if p.awaited && !p.resolved() {
			return true
		}
	}
	return false
}
