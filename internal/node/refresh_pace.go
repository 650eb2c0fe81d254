package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/quietlog"
)

const (
	defaultMaxRefreshes = 16
	// maxClaimed is how many values of a cache may wait for their refresh, or be in it.
	maxClaimed = 4096
	// firstFailurePause follows a failed refresh. It doubles with each further failure, up to Options.Fresh.
	firstFailurePause = time.Second
)

// refreshes decides when a node may refresh the values of a cache.
type refreshes struct {
	fresh   time.Duration
	n       *Node
	log     *slog.Logger
	running chan struct{} // limits the loaders that run at once

	mu      sync.Mutex // guards the maps, which are by the hash of a key
	claimed map[uint64]bool
	pauses  *lru.Cache[uint64, refreshPause]
}

// refreshPause follows each attempt to refresh a value.
type refreshPause struct {
	version uint64 // of that value
	until   time.Duration
	backoff time.Duration // the pause after its last failure; 0: there was none
}

// newRefreshes returns those of a cache with Options.Fresh and Options.MaxRefreshes.
func (n *Node) newRefreshes(fresh time.Duration, atOnce int) *refreshes {
	return &refreshes{
		n: n, fresh: fresh, log: quietlog.New(n.log, 1, quietlog.Message),
		running: make(chan struct{}, cmp.Or(atOnce, defaultMaxRefreshes)), claimed: make(map[uint64]bool), pauses: newRecent[uint64, refreshPause](),
	}
}

// claim reports whether a value may be refreshed now. If so, finish or release must follow.
func (p *refreshes) claim(hash uint64) bool {
	now := p.n.clock.Uptime()
	p.mu.Lock()
	defer p.mu.Unlock()
	pause, _ := p.pauses.Peek(hash)
	if p.claimed[hash] || len(p.claimed) == maxClaimed || now < pause.until {
		return false
	}
	p.claimed[hash] = true
	return true
}

// tryRun takes a place in running, if one is free.
func (p *refreshes) tryRun() bool {
	select {
	case p.running <- struct{}{}:
		return true
	default:
		return false
	}
}

// release gives back claims without an attempt.
func (p *refreshes) release(list []*load) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range list {
		delete(p.claimed, r.Hash)
	}
}

// finish gives back a claim after an attempt, and begins the pause.
func (p *refreshes) finish(r *load, failed bool) {
	if failed {
		count := r.Namespace.Counts.RefreshFailures.Add(1)
		p.log.Warn("cluster: a refresh has failed, so the old value is still served",
			"cache", r.Namespace.Name, "count", count, "cause", causeWithoutKey(r.err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.claimed, r.Hash)
	pause, _ := p.pauses.Peek(r.Hash)
	if !protocol.SameAge(pause.version, r.Want.Over) {
		pause = refreshPause{version: r.Want.Over}
	}
	length := patience // another node may be loading
	if failed {
		pause.backoff = min(max(2*pause.backoff, firstFailurePause), p.fresh)
		length = max(length, pause.backoff)
	}
	pause.until = p.n.clock.Uptime() + length
	p.pauses.Add(r.Hash, pause)
}

// causeWithoutKey describes a loader's error for the log. Its text may have a key or a value, so only
// well-known texts are shown, and otherwise the type of the innermost error.
func causeWithoutKey(err error) string {
	for _, known := range []error{context.DeadlineExceeded, context.Canceled, failure.ErrOverloaded} {
		if errors.Is(err, known) {
			return known.Error()
		}
	}
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	const finishedTransaction = "sql: transaction has already been committed or rolled back"
	if fmt.Sprint(err) == finishedTransaction {
		return finishedTransaction + " (see Options.LoadContext)"
	}
	return fmt.Sprintf("an error of type %T", err)
}
