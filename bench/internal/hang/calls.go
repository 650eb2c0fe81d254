package hang

import (
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/cluster"
)

// Outcome is what a replica has seen while it made calls.
type Outcome struct {
	Reads   Calls `json:"reads"` // the first of each session
	Logins  Calls `json:"logins"`
	Logouts Calls `json:"logouts"`
	// Rereads and Changes are the reads and the writes of the shared sessions.
	Rereads Calls `json:"rereads"`
	Changes Calls `json:"changes"`
	// MemberChanges counts the members that it has dropped or got back, and Drops only the former.
	MemberChanges int `json:"member_changes"`
	Drops         int `json:"drops"`
	// Recoveries counts how often its node has noticed a pause, and has asked the members what it missed.
	Recoveries int `json:"recoveries"`
}

// Calls are the calls of one kind. Took includes those that failed.
type Calls struct {
	Took   latency.Sparse `json:"took"`
	Failed int            `json:"failed"`
	Error  string         `json:"error,omitempty"` // of one that failed
	// Late is the longest time by which the process was too late to begin a call.
	Late time.Duration `json:"late"`
}

// All returns the calls of all kinds.
func (o *Outcome) All() []Calls { return []Calls{o.Reads, o.Rereads, o.Logins, o.Logouts, o.Changes} }

func (r *replica) call(start time.Time) (o Outcome, _ error) {
	r.start = start
	events, stop := r.node.Events()
	pauses := r.node.Stats().Pauses
	var logins, logouts []string
	var all sync.WaitGroup // each ends with its last call, which has a deadline
	all.Go(func() { o.Reads, _ = r.eachSession(read, r.find) })
	all.Go(func() { o.Logins, logins = r.eachSession(login, r.commit) })
	all.Go(func() { o.Logouts, logouts = r.eachSession(logout, r.destroy) })
	all.Go(func() { o.Rereads, _ = r.paced(r.callsAt(RereadsPerSecond), r.shared.read) })
	all.Go(func() {
		// The replicas take turns, so they change different sessions at a time.
		o.Changes, _ = r.paced(r.callsAt(WritesPerSecond), func(i int) error { return r.shared.change(i*r.Replicas + r.Index) })
	})
	all.Wait()
	r.confirmed = map[kind][]string{login: logins, logout: logouts}
	o.Recoveries = int(r.node.Stats().Pauses - pauses)
	stop()
	for e := range events {
		o.MemberChanges++
		if e.Kind == cluster.MemberFailed {
			o.Drops++
		}
	}
	return o, nil
}

// eachSession calls f for the sessions of a kind. It also returns those for which f returned nil.
func (r *replica) eachSession(k kind, f func(token string) error) (c Calls, confirmed []string) {
	tokens := r.tokens(r.Index, k)
	c, succeeded := r.paced(len(tokens), func(i int) error { return f(tokens[i]) })
	for _, i := range succeeded {
		confirmed = append(confirmed, tokens[i])
	}
	return c, confirmed
}

// backlog is how long a request waits for a paused process. A longer queue would overload the node on waking.
const backlog = time.Second

// paced makes that many calls, evenly over the time. After a pause, it makes those of the backlog at once, and
// leaves out the older ones. It also returns the calls that returned nil.
func (r *replica) paced(count int, f func(i int) error) (c Calls, succeeded []int) {
	var (
		calls sync.WaitGroup
		mu    sync.Mutex // guards took and the results
		took  latency.Histogram
		late  time.Duration
	)
	for i := range count {
		due := r.start.Add(r.For * time.Duration(i) / time.Duration(count))
		time.Sleep(time.Until(due))
		overdue := time.Since(due)
		late = max(late, overdue)
		if overdue > backlog {
			continue
		}
		calls.Go(func() {
			began := time.Now()
			err := f(i)
			d := time.Since(began)
			mu.Lock()
			defer mu.Unlock()
			took.Add(d)
			if err != nil {
				c.Failed, c.Error = c.Failed+1, err.Error()
				return
			}
			succeeded = append(succeeded, i)
		})
	}
	calls.Wait()
	c.Took, c.Late = took.Sparse(), late
	return c, succeeded
}
