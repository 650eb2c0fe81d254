package links

import (
	"errors"
	"sync"
	"time"

	"github.com/peercache/peercache/cluster"
)

const (
	// A call is normal if it is done within this time.
	normalCall = 250 * time.Millisecond
	// The aftermath of a load ends when all calls were normal for calmFor, or after longestAftermath.
	calmFor          = time.Second
	longestAftermath = 10 * time.Second
)

// Schedule says when calls begin. Each has a new goroutine, like a request to a web server.
// One of Rate, InFlight and Burst is set.
type Schedule struct {
	Rate     float64 // so many calls fall due in a second, whether or not earlier ones have ended
	InFlight int     // a call begins whenever fewer are in flight
	Burst    int     // so many begin at the start

	Retry bool // a refused call is made again at once, until For is over

	For       time.Duration // how long calls begin
	CountFrom time.Duration // earlier calls are not counted
	Deadline  time.Duration // a call has failed if it ends later than that after it was due; 0: none
	RateAfter float64       // of the calls that follow, and only show when all is normal again
}

// Calls counts calls by their result. Their times count from when they were due.
type Calls struct {
	Done, Refused, Failed int
	Took                  time.Duration // the sum of those that were done
	Longest               time.Duration // of all
	Failure               string        // one of the errors
	TroubleUntil          time.Duration // the end of the last call that was not normal, counted or not
}

func (c *Calls) add(more Calls) {
	c.Done += more.Done
	c.Refused += more.Refused
	c.Failed += more.Failed
	c.Took += more.Took
	c.Longest = max(c.Longest, more.Longest)
	c.Failure = max(c.Failure, more.Failure)
	c.TroubleUntil = max(c.TroubleUntil, more.TroubleUntil)
}

var errLate = errors.New("done, but after the deadline")

// caller carries out a Schedule. All times count from start.
type caller struct {
	Schedule
	call    func(i int) error
	start   time.Time
	begun   int
	running sync.WaitGroup

	mu     sync.Mutex // guards result
	result Calls
}

// run makes the calls, and waits for them.
func (s Schedule) run(call func(i int) error) Calls {
	c := &caller{Schedule: s, call: call, start: time.Now()}
	for range s.Burst {
		c.begin(0, func() {})
	}
	places := make(chan struct{}, s.InFlight)
	for s.InFlight > 0 && c.now() < s.For {
		places <- struct{}{}
		c.begin(c.now(), func() { <-places })
	}
	c.pace(s.Rate, 0, func() time.Duration { return s.For })
	c.pace(s.RateAfter, s.For, c.endOfAftermath)
	c.running.Wait()
	return c.result
}

func (c *caller) now() time.Duration { return time.Since(c.start) }

func (c *caller) endOfAftermath() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return min(max(c.result.TroubleUntil, c.For)+calmFor, c.For+longestAftermath)
}

// pace begins calls at a rate, which may be 0.
func (c *caller) pace(rate float64, from time.Duration, until func() time.Duration) {
	for i := 0.0; rate > 0; i++ {
		due := from + time.Duration(i*float64(time.Second)/rate)
		if due >= until() {
			return
		}
		if early := due - c.now(); early > 0 {
			time.Sleep(max(early, time.Millisecond)) // waking for each call would cost more than the call
		}
		c.begin(due, func() {})
	}
}

func (c *caller) begin(due time.Duration, ended func()) {
	i := c.begun
	c.begun++
	c.running.Go(func() {
		defer ended()
		err := c.call(i)
		for c.Retry && errors.Is(err, cluster.ErrOverloaded) && c.now() < c.For {
			due = c.now()
			err = c.call(i)
		}
		c.count(due, err)
	})
}

func (c *caller) count(due time.Duration, err error) {
	took := c.now() - due
	if err == nil && c.Deadline > 0 && took > c.Deadline {
		err = errLate
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r := &c.result
	if err != nil || took > normalCall {
		r.TroubleUntil = max(r.TroubleUntil, due+took)
	}
	if due < c.CountFrom || due >= c.For {
		return
	}
	r.Longest = max(r.Longest, took)
	switch {
	case err == nil:
		r.Done++
		r.Took += took
	case errors.Is(err, cluster.ErrOverloaded):
		r.Refused++
	default:
		r.Failed++
		r.Failure = err.Error()
	}
}
