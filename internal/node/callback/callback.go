// Package callback runs the functions of the application: it turns their panics into errors, abandons those that hang,
// and tells the Observer of steps. It starts goroutines in the node's group, and calls no other part.
package callback

import (
	"log/slog"

	"github.com/peercache/peercache/internal/node/tasks"
)

// Runner does that for one node. All methods may be called from any goroutine.
type Runner struct {
	Observer Observer

	Log   *slog.Logger
	Tasks *tasks.Group
}
