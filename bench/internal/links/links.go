// Package links runs three replicas of an application on slow links. Each process has a network namespace, in which
// tc's tbf limits what it sends. A further process, the lab, has the switch between them. None reaches another network.
package links

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/peercache/peercache/bench/internal/proc"
)

const (
	// LabRole must be started with a network of its own.
	LabRole = "links lab"
	// HostRole is started by the lab.
	HostRole = "links host"

	// DoOpen takes a Setup. It is the first question.
	DoOpen = "open"
	// DoCall takes a Load, and returns its Outcome.
	DoCall = "call"

	// Replicas is the number of the application's processes.
	Replicas = 3
	// PauseAt is when the pause of a Load begins.
	PauseAt = time.Second
)

// Setup describes the hosts of a lab.
type Setup struct {
	Redis        bool // the replicas use one Redis on a further host, and are no cluster
	Megabits     int  // a second, that each host may send; 0: no limit
	OneProcessor bool // all hosts share one
	Fence        int
	Stored       int  // bytes in the cluster before the calls
	Sessions     bool // each replica reads sessions beside every Load
	Unsettled    bool // DoOpen does not wait for product.SettleFor, so the caller must
}

// Load is some writes, and what hinders them.
type Load struct {
	Schedule      // of each writer
	Writers  int  // so many replicas write
	Size     int  // of a value
	Logins   bool // the writes store sessions instead

	Busy  int           // goroutines that compute on the one processor of a writer
	Pause time.Duration // of the last replica. If that outlasts the calls, it makes none.
}

// Outcome is what became of a Load.
type Outcome struct {
	Reads, Writes Calls
	CPU           time.Duration // of all hosts, while the calls were counted
	PeakRSS       int64         // of the largest process, since its start
}

// Add adds the outcome of another host or round.
func (o *Outcome) Add(more Outcome) {
	o.Reads.add(more.Reads)
	o.Writes.add(more.Writes)
	o.CPU += more.CPU
	o.PeakRSS = max(o.PeakRSS, more.PeakRSS)
}

// lab has no deadlines of its own: its parent ends it, and its hosts end with it.
type lab struct {
	group proc.Group
	hosts []*proc.Child
}

// NewLab is the proc.Role of LabRole.
func NewLab() (map[string]proc.Handler, func()) {
	l := new(lab)
	return map[string]proc.Handler{DoOpen: proc.Handle(l.open), DoCall: proc.Handle(l.call)}, l.group.Stop
}

// open returns when the hosts are filled, and their links are slow.
func (l *lab) open(s Setup) (any, error) {
	if err := addSwitch(); err != nil {
		return nil, err
	}
	count := Replicas
	if s.Redis {
		count++
	}
	for i := range count {
		if err := l.addHost(place{s, i}); err != nil {
			return nil, err
		}
	}
	_, err := askAll[any](l.hosts, doFill, nil)
	if err == nil && s.Megabits > 0 {
		_, err = askAll[any](l.hosts, doLimit, s.Megabits)
	}
	return nil, err
}

func (l *lab) addHost(p place) error {
	options := proc.Options{Name: fmt.Sprint("host ", p.Index), OwnNetwork: true}
	if p.OneProcessor {
		options.CPU = new(int)
	}
	h, err := l.group.Start(HostRole, options)
	if err != nil {
		return err
	}
	l.hosts = append(l.hosts, h)
	if err := addCable(p.Index, h.PID()); err != nil {
		return err
	}
	return h.Ask(context.Background(), doPlugIn, p, nil)
}

func (l *lab) call(load Load) (sum Outcome, _ error) {
	ctx, resume := context.WithCancel(context.Background())
	var pausing errgroup.Group
	if load.Pause > 0 {
		pausing.Go(func() error {
			time.Sleep(PauseAt)
			return l.hosts[Replicas-1].Throttle(ctx, load.Pause, load.Pause+time.Hour)
		})
	}
	callers := l.hosts
	if load.Pause > load.For {
		callers = l.hosts[:Replicas-1]
	}
	outcomes, err := askAll[Outcome](callers, DoCall, load)
	resume()
	if err := pausing.Wait(); err != nil {
		return sum, err
	}
	for _, o := range outcomes {
		sum.Add(o)
	}
	return sum, err
}

// askAll asks some hosts at the same time.
func askAll[Answer any](hosts []*proc.Child, question string, with any) ([]Answer, error) {
	answers := make([]Answer, len(hosts))
	var asking errgroup.Group
	for i, h := range hosts {
		asking.Go(func() error { return h.Ask(context.Background(), question, with, &answers[i]) })
	}
	return answers, asking.Wait()
}
