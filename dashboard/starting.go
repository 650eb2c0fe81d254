package dashboard

import (
	"fmt"
	"net/http"
	"time"

	"github.com/peercache/peercache/cluster"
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
		case "status":
			return serveText(w, p.state(time.Now()))
		}
		return nil, &problem{http.StatusServiceUnavailable, "the node is starting"}
	})
}

func (p *waitingPage) state(now time.Time) *state {
	s := &state{Self: p.name, Now: now.UnixMilli(), Starting: true, Nodes: []nodeState{}}
	w := &p.wait
	left := max(w.Until.Sub(now), 0).Round(time.Second)
	v := verdict{Level: "bad"}
	if w.Clock {
		v.Title = p.name + " waits for its clock"
		v.Text = fmt.Sprintf("It serves nothing yet, because its saved file is from the future. It waits %v more. ", left)
		v.Advice = "Set the clock of this machine, or check its time service."
	} else {
		v.Title = p.name + " waits for " + few(w.Nodes)
		v.Text = fmt.Sprintf("It serves nothing until the nodes that stopped with it are back. It waits %v more. ", left)
		v.Advice = "Start " + few(w.Nodes) + " now, or check -join and the network."
	}
	switch {
	case w.File == "":
		v.Text += "Then it serves without saved entries, because it has no file."
	case w.Trusted && w.Clock:
		v.Text += "Then it serves with its saved entries."
	case w.Trusted:
		v.Text += "Then it serves with its saved entries, and a node that comes late merges its own."
	default:
		v.Text += "Then it sets its file aside, and serves without its saved entries."
		v.Advice += fmt.Sprintf(" To use the file anyway, restart this node with -data-override %s, now or later. "+
			"That may undo deletions since the stop.", w.File)
		if !w.Clock {
			v.Advice += " With -data-trust, a node always uses its file after the wait."
		}
	}
	s.Headline = v
	return s
}
