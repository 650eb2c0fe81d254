// Package gate decides whether a call of the application may begin, how long it may take, and when it is tried again.
// It owns the flag that refuses calls. It reads the view, the authority and the clock, and sends nothing.
package gate

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/internal/node/authority"
	"github.com/peercache/peercache/internal/node/hlc"
	"github.com/peercache/peercache/internal/node/members"
	"github.com/peercache/peercache/internal/node/tasks"
)

// Gate is that of one node. All methods may be called from any goroutine.
type Gate struct {
	Fence          int
	OwnMaxValue    int
	RequestTimeout time.Duration

	Authority *authority.Authority
	Clock     *hlc.Clock
	Members   *members.Members
	Tasks     *tasks.Group

	Shut   atomic.Bool // calls are refused
	timers sync.Pool   // of *time.Timer, stopped
}
