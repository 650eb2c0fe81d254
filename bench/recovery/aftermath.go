package main

import (
	"sync"
	"time"

	"github.com/peercache/peercache/bench/internal/latency"
)

// writesCountFor is how long after the last return the writes that begin are timed.
const writesCountFor = 4 * time.Second

// aftermath is what one replica measures from the last return on.
type aftermath struct {
	began time.Time

	mu        sync.Mutex // guards what follows
	cpuBefore time.Duration
	err       error // of reading cpuBefore
	writes    latency.Histogram
	writing   int
}

// expectReturn is called before the pause, because a paused replica cannot be told anything.
func expectReturn(at time.Time) *aftermath {
	a := &aftermath{began: at}
	time.AfterFunc(time.Until(at), func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.cpuBefore, a.err = usedCPU()
	})
	return a
}

// timeWrite makes a write. One that fails counts with its time too.
func (a *aftermath) timeWrite(write func() error) error {
	began := time.Now()
	if since := began.Sub(a.began); since < 0 || since >= writesCountFor {
		return write()
	}
	a.mu.Lock()
	a.writing++
	a.mu.Unlock()
	err := write()
	a.mu.Lock()
	defer a.mu.Unlock()
	a.writing--
	a.writes.Add(time.Since(began))
	return err
}

func (a *aftermath) addTo(s status) (status, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	s.CPUAtReturn = a.cpuBefore
	s.Writes = a.writes.Sparse()
	s.TimesWrites = a.writing > 0 || time.Since(a.began) < writesCountFor
	return s, a.err
}
