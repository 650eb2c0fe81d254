package sim

import (
	"bytes"
	"context"
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/cache"
	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/requests/calls"
	"github.com/peercache/peercache/internal/node/requests/editors"
	"github.com/peercache/peercache/internal/protocol"
)

// edits keeps lists of words with edits at their owners. Like the Redis listener and the limiter, it reads and writes a
// key itself if its edit is declined. Each edit replies with the whole list, which shows what came before it.
type edits struct {
	apps[*cluster.Cache[[]byte]]
	w *world

	mu    sync.Mutex          // guards known and taken
	known map[string]wordList // the latest reply for each key
	taken []string            // the keys of fillAndTake
}

// A wordList is a reply, and the start of its call.
type wordList struct {
	words string
	begun time.Duration
}

const (
	editedOnce    = "no edit is doubled"
	editedInOrder = "no edit is lost or reordered"
	backupsAgree  = "a backup has its owner's value"
)

// The arguments of an edit are a word to append, or one of these.
const (
	showList = "show"
	takeList = "take"
)

// listPadding surrounds each list, so that backups get patches.
var listPadding = strings.Repeat(".", 300)

func newEdits(w *world) workload { return &edits{w: w, known: make(map[string]wordList)} }

func editList(args []byte, d protocol.Draft) protocol.Draft {
	words := strings.Trim(string(d.Value), ".")
	switch string(args) {
	case showList:
	case takeList:
		d.Found, d.Changed = false, d.Found
	default:
		words += string(args) + " "
		d.Value, d.Found, d.Changed = []byte(listPadding+words+listPadding), true, true
	}
	d.Reply = []byte(words)
	return d
}

// Each owner declines another quarter of the words, so the attempts of one edit may fare differently.
func (x *edits) open(p *process) {
	x.put(p, openBytes(p, "edited", cluster.Options[[]byte]{}))
	p.parts.Editors.Register(editors.Redis, func(args []byte, d protocol.Draft) (protocol.Draft, bool) {
		return editList(args, d), crc32.ChecksumIEEE(append([]byte(p.Name()), args...))%251%4 != 0
	})
}

func (x *edits) send(ctx context.Context, p *process, key, args string) (string, error) {
	c := x.on(p)
	reply, err := node.Behind(c).Core().EditAtOwner(ctx, key, append([]byte{editors.Redis}, args...))
	if errors.Is(err, calls.ErrDeclined) {
		err = c.Edit(ctx, key, func(e *cluster.Entry[[]byte]) (bool, error) {
			d := editList([]byte(args), protocol.Draft{Value: e.Value, Found: e.Found})
			e.Value, e.Found, reply = d.Value, d.Found, d.Reply
			return d.Changed, nil
		})
	}
	if cluster.IsMiss(err) {
		return "", nil
	}
	return string(reply), err
}

func (x *edits) callers() []caller {
	return []caller{{8, 300 * time.Millisecond, x.call}, {2, time.Second, x.burst}, {2, time.Second, x.fillAndTake}}
}

func (x *edits) call(s *story) {
	if s.oneIn(4) {
		x.edit(s, s.key(), showList)
	} else {
		x.edit(s, s.key(), s.log.Next())
	}
}

// burst lets edits wait for each other.
func (x *edits) burst(s *story) {
	key := s.key()
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() { x.edit(s.fork(), key, s.log.Next()) })
	}
	callers.Wait()
}

func (x *edits) edit(s *story, key, args string) {
	p := s.pick()
	x.mu.Lock()
	before := x.known[key]
	x.mu.Unlock()
	words, err := x.send(context.Background(), p, key, args)
	if s.failed("an edit", err) || s.stateOf(p) == killed {
		return
	}
	all := strings.Fields(words)
	slices.Sort(all)
	s.since(0, p).claim(editedOnce, current, len(all) == len(slices.Compact(all)), "%s has %q", key, words)

	x.mu.Lock()
	latest := x.known[key]
	overtaken := strings.HasPrefix(latest.words, words) && latest != before
	if !overtaken {
		x.known[key] = wordList{words, s.begun}
	}
	x.mu.Unlock()
	since := s.begun
	for _, earlier := range []wordList{before, latest} {
		if earlier.words != "" {
			since = min(since, earlier.begun)
		}
	}
	inOrder := strings.HasPrefix(words, before.words) && (overtaken || strings.HasPrefix(words, latest.words))
	s.since(since, p).claim(editedInOrder, intact|unevicted|continued, inOrder, "%s has %q, after %q and beside %q", key, words, before.words, latest.words)
}

func (x *edits) fillAndTake(s *story) {
	word := s.log.Next()
	key := "taken" + word
	x.mu.Lock()
	x.taken = append(x.taken, key)
	x.mu.Unlock()
	for _, step := range [][2]string{{word, word + " "}, {takeList, word + " "}, {showList, ""}} {
		words, err := x.send(context.Background(), s.pick(), key, step[0])
		if s.failed("an edit", err) {
			return
		}
		s.claim(editedInOrder, intact|unevicted|continued, words == step[1], "%q of %s returns %q", step[0], key, words)
	}
}

func (x *edits) probe(p *process) error { return x.w.probeOwners(p, x.on(p)) }

func (x *edits) check(s *story) {
	x.mu.Lock()
	keys, taken := slices.Sorted(maps.Keys(x.known)), slices.Clone(x.taken)
	x.mu.Unlock()
	for _, key := range keys {
		x.edit(s.since(s.now()), key, showList)
	}
	for _, key := range slices.Concat(keys, taken) {
		x.compareCopies(s, key)
	}
}

// compareCopies takes a tombstone for an empty value, so it notices a backup that has missed a deletion.
func (x *edits) compareCopies(s *story, key string) {
	var first cache.Entry
	for _, p := range s.members() {
		e, ok := p.parts.Store.Peek(node.Behind(x.on(p)).Core().Namespace().Ref(key), cache.Owned)
		if !ok {
			continue
		}
		if first.Version == 0 {
			first = e
			continue
		}
		s.since(s.now(), p).claim(backupsAgree, always, bytes.Equal(e.Value, first.Value), "%s is %q and %q", key, e.Value, first.Value)
	}
}
