package dashboard

import (
	"net/http"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
)

// Waiting returns the dashboard of a node that does not serve yet, because cluster.Start waits as
// Config.OnDataWait has said. It names the missing nodes and the time that is left, and says what to do.
// Serve it in place of the handler of [New] until Start has returned. name is the node's name, and may be empty.
func Waiting(name string, w cluster.DataWaiting) http.Handler {
	if name == "" {
		name = "this node"
	}
	return &waitingPage{name, w}
}

type waitingPage struct {
	name string
	wait cluster.DataWaiting
}

// ServeHTTP implements http.Handler.
func (p *waitingPage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	respond(w, r, func(name string) (any, error) {
		switch name {
		case "":
			return servePage(w, r)
		case "state":
			return p.state(time.Now()), nil
		case "verdict":
			return health.Waiting(p.name, p.wait), nil
		case "status":
			return serveText(w, p.state(time.Now()))
		}
		return nil, &problem{http.StatusServiceUnavailable, "the node is starting"}
	})
}

func (p *waitingPage) state(now time.Time) *state {
	s := &state{Self: p.name, Now: now.UnixMilli(), Starting: true, Nodes: []nodeState{}}
	s.Headline = lineOf(health.Waiting(p.name, p.wait).Conditions[0])
	return s
}
