package journal

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/tasks"
)

// Entry is the cluster's entry that has the journal.
type Entry interface {
	// Peek returns the value if this node's memory has it, or else nil. It also returns the time on the node's clock.
	Peek() (value []byte, now time.Duration)
	// Get returns the value, or a miss.
	Get(ctx context.Context) ([]byte, error)
	// Edit replaces the value, which is nil if there is none. It waits for a failover, but has a deadline.
	// It may call f several times. If f returns nil, nothing is written.
	Edit(ctx context.Context, f func(old []byte) ([]byte, error)) error
	// MaxBytes returns the length of the longest value.
	MaxBytes() int
	// Merges counts the times that the node has met members which went on without it. The count rises before and
	// after each merge begins. Splits counts those merges before which the node may have written apart.
	Merges() uint64
	Splits() uint64
}

// Config is what the package needs of the node.
type Config struct {
	Entry Entry
	Clock *hlc.Clock
	Log   *slog.Logger
	Tasks *tasks.Group
}

// Journal is one node's view of the entry. Its methods may be called from any goroutine.
type Journal struct {
	cfg Config

	// Only the goroutine of follow applies entries, so it applies them in their order.
	applied atomic.Pointer[position]
	next    atomic.Pointer[fetch] // has not begun yet
	wanted  chan struct{}         // has room for one; filled when a reader waits for next
	failing atomic.Bool           // the last fetch has failed, or the running one is slow
	doubted atomic.Int64          // when a read last went on without the entry

	mu      sync.RWMutex // guards history, which only follow changes
	history history

	untidy chan struct{} // has room for one; filled when tidy has work
	owing  sync.Mutex    // guards owed, and is never held with mu
	owed   debt
}

// Open returns the journal of a node. Its two goroutines end with the node.
func Open(cfg Config) *Journal {
	j := &Journal{cfg: cfg, wanted: make(chan struct{}, 1), untidy: make(chan struct{}, 1)}
	j.applied.Store(&position{splits: cfg.Entry.Splits()})
	j.next.Store(newFetch())
	cfg.Tasks.Go(j.follow)
	cfg.Tasks.Go(j.tidy)
	return j
}
