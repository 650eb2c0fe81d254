package loading

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/peercache/peercache/internal/node/callback"
	"github.com/peercache/peercache/internal/node/failure"
	"github.com/peercache/peercache/internal/node/registry"
	"github.com/peercache/peercache/internal/protocol"
	"github.com/peercache/peercache/internal/quietlog"
)

const (
	defaultMaxRefreshes = 16
	// MaxClaimed is how many values of a cache may wait for their refresh, or be in it.
	MaxClaimed = 4096
	// firstFailurePause follows a failed refresh. It doubles with each further failure, up to Options.Fresh.
	firstFailurePause = time.Second
)

// Refreshes decides when a node may refresh the values of a cache, which is shared or local.
type Refreshes struct {
	fresh   time.Duration
	loads   *Loads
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

// NewRefreshes returns those of a cache with Options.Fresh and Options.MaxRefreshes.
func (ls *Loads) NewRefreshes(fresh time.Duration, atOnce int) *Refreshes {
	return &Refreshes{
		loads: ls, fresh: fresh, log: quietlog.New(ls.cfg.Log, 1, quietlog.Message),
		running: make(chan struct{}, cmp.Or(atOnce, defaultMaxRefreshes)), claimed: make(map[uint64]bool), pauses: newRecent[uint64, refreshPause](),
	}
}

// Claim reports whether a value may be refreshed now. If so, Finish or Release must follow.
func (p *Refreshes) Claim(hash uint64) bool {
	now := p.loads.cfg.Clock.Uptime()
	p.mu.Lock()
	defer p.mu.Unlock()
	pause, _ := p.pauses.Peek(hash)
	if p.claimed[hash] || len(p.claimed) == MaxClaimed || now < pause.until {
		return false
	}
	p.claimed[hash] = true
	return true
}

// Go runs a refresh in the background, once it has a place in running.
func (p *Refreshes) Go(refresh func()) {
	p.loads.cfg.Tasks.Go(func(ending context.Context) { // ends with the loader, or with the node
		select {
		case p.running <- struct{}{}:
			refresh()
			<-p.running
		case <-ending.Done():
		}
	})
}

// tryRun takes a place in running, if one is free.
func (p *Refreshes) tryRun() bool {
	select {
	case p.running <- struct{}{}:
		return true
	default:
		return false
	}
}

// Release gives back claims without an attempt.
func (p *Refreshes) Release(list []*Load) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range list {
		delete(p.claimed, r.Hash)
	}
}

// Finish gives back a claim after an attempt to replace a version, and begins the pause. err is why it has failed, or nil.
func (p *Refreshes) Finish(ns *registry.Namespace, hash, version uint64, err error) {
	if err != nil {
		count := ns.Counts.RefreshFailures.Add(1)
		p.log.Warn("cluster: a refresh has failed, so the old value is still served",
			"cache", ns.Name, "count", count, "cause", causeWithoutKey(err))
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.claimed, hash)
	pause, _ := p.pauses.Peek(hash)
	if !protocol.SameAge(pause.version, version) {
		pause = refreshPause{version: version}
	}
	length := ownerTimeout // another node may be loading
	if err != nil {
		pause.backoff = min(max(2*pause.backoff, firstFailurePause), p.fresh)
		length = max(length, pause.backoff)
	}
	pause.until = p.loads.cfg.Clock.Uptime() + length
	p.pauses.Add(hash, pause)
}

// causeWithoutKey describes a loader's error for the log. Its text may have a key or a value, so only
// well-known texts are shown, and otherwise the type of the innermost error.
func causeWithoutKey(err error) string {
	for _, known := range []error{context.DeadlineExceeded, context.Canceled, failure.ErrOverloaded, callback.ErrSelfWait} {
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
