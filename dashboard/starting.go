package dashboard

import (
	"cmp"
	"net/http"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
)

// Waiting returns the dashboard of a node that does not serve yet, because cluster.Start waits as
// Config.OnDataWait has said. It names the missing nodes and the time that is left, and says what to do.
// Serve it in place of the handler of [New] until Start has returned. name is the node's name, and may be empty.
// It serves only direct requests from loopback.
func Waiting(name string, w cluster.DataWaiting) http.Handler { return Options{}.Waiting(name, w) }

// Waiting is [Waiting] for the requests that o.Allow accepts.
func (o Options) Waiting(name string, w cluster.DataWaiting) http.Handler {
	return &waitingPage{o, cmp.Or(name, "this node"), w}
}

type waitingPage struct {
	o    Options
	name string
	wait cluster.DataWaiting
}

// ServeHTTP implements http.Handler.
func (p *waitingPage) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.o.respond(w, r, func(name string) (any, error) {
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
