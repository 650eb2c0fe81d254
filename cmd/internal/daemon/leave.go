package daemon

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/peercache/peercache/internal/node"
)

// untilSignals returns a context that ends with the first signal, and one that ends with a later SIGINT.
// A repeated SIGTERM means nothing: a parent often passes on the one that its whole group has got.
func untilSignals(signals <-chan os.Signal) (stop, halt context.Context, end func()) {
	halt, haltNow := context.WithCancelCause(context.Background())
	stop, stopNow := context.WithCancelCause(halt)
	go func() { // ends with halt
		for {
			select {
			case s := <-signals:
				if stop.Err() == nil {
					stopNow(errors.New(s.String()))
				} else if s == os.Interrupt {
					haltNow(errors.New(s.String()))
				}
			case <-halt.Done():
				return
			}
		}
	}()
	return stop, halt, func() { haltNow(nil) }
}

// leave lets the node leave the cluster, and then stops the servers. It reports whether
// all went well. When halt ends, it does so at once.
func (p *process) leave(halt context.Context, cfg config) bool {
	err := p.leaveAndSave(halt, cfg, node.Of(p.node).Leave) // unlike p.node.Leave, that heeds a halt which came first
	halted := halt.Err() != nil
	if halted {
		p.log.Warn(p.program.says("ending at once"), "signal", context.Cause(halt))
	} else if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) { // only the timeout can have canceled it
		p.log.Error(p.program.says("the leave failed"), "err", err, "next", "raise -leave-timeout up to 30s, or stop fewer nodes at a time")
	} else if err != nil {
		p.log.Error(p.program.says("the leave failed"), "err", err)
	}
	return p.stopServers(halt) && err == nil && !halted
}

// leaveAndSave calls Node.Leave. -leave-timeout bounds the handover, and only halt bounds a save.
func (p *process) leaveAndSave(halt context.Context, cfg config, leave func(context.Context) error) error {
	handover, cancel := context.WithTimeout(halt, cfg.leaveTimeout)
	defer cancel()
	err := leave(handover)
	timedOut := err != nil && handover.Err() != nil && halt.Err() == nil
	if !timedOut || !cfg.hasDataDir() {
		return err
	}
	p.log.Info(p.program.says("-leave-timeout is over: waiting until the snapshot is written"))
	return leave(halt) // a later call waits for the work of the first, and has its result
}

func (c config) hasDataDir() bool { return c.DataDir != "" && !c.Client }

// slowDisk is the speed that a supervisor is asked to allow for, in bytes a second.
const slowDisk = 2 << 20

// diskTime is how long it may take to write or read a full node's file.
func (c config) diskTime() time.Duration {
	const most = 24 * 60 * 60 // seconds
	return time.Minute + time.Duration(min(c.Memory/slowDisk, most))*time.Second
}
