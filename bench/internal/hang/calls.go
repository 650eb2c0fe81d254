package hang

import (
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
	"github.com/peercache/peercache/cluster"
)

// Outcome is what a replica has seen while it made calls.
type Outcome struct {
	Reads   Calls `json:"reads"`
	Logins  Calls `json:"logins"`
	Logouts Calls `json:"logouts"`
	// Changes counts the members that it has lost or got back.
	Changes int `json:"changes"`
}

// Calls are the calls of one kind. Took includes those that failed.
type Calls struct {
	Took   latency.Sparse `json:"took"`
	Failed int            `json:"failed"`
	Error  string         `json:"error,omitempty"` // of one that failed
}

func (r *replica) call(struct{}) (o Outcome, _ error) {
	events, stop := r.node.Events()
	var logins, logouts []string
	var all sync.WaitGroup // each ends with its last call, which has a deadline
	all.Go(func() { o.Reads, _ = r.paced(read, r.find) })
	all.Go(func() { o.Logins, logins = r.paced(login, r.commit) })
	all.Go(func() { o.Logouts, logouts = r.paced(logout, r.destroy) })
	all.Wait()
	r.confirmed = map[kind][]string{login: logins, logout: logouts}
	stop()
	for e := range events {
		if e.Kind != cluster.HandedOver {
			o.Changes++
		}
	}
	return o, nil
}

// paced calls f for the sessions of a kind, evenly over the time. It also returns those for which f
// returned nil. A replica that was paused until the end leaves out the rest.
func (r *replica) paced(k kind, f func(token string) error) (c Calls, confirmed []string) {
	var (
		calls sync.WaitGroup
		mu    sync.Mutex // guards took and the results
		took  latency.Histogram
	)
	tokens, start := r.tokens(r.Index, k), time.Now()
	for i, token := range tokens {
		time.Sleep(time.Until(start.Add(r.For * time.Duration(i) / time.Duration(len(tokens)))))
		if time.Since(start) > r.For {
			break
		}
		calls.Go(func() {
			began := time.Now()
			err := f(token)
			d := time.Since(began)
			mu.Lock()
			defer mu.Unlock()
			if took.Add(d); err != nil {
				c.Failed, c.Error = c.Failed+1, err.Error()
			} else {
				confirmed = append(confirmed, token)
			}
		})
	}
	calls.Wait()
	c.Took = took.Sparse()
	return c, confirmed
}
