package daemon

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/peercache/peercache/internal/node"
)

// untilSignals returns stop, which is canceled by the first signal, and halt, which is canceled by a later SIGINT. A repeated
// SIGTERM is ignored, because a parent often forwards the one that its whole process group has already received.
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

// leave makes the node leave the cluster gracefully, and then stops the servers. It reports whether all went well.
// Canceling halt aborts both steps.
func (p *process) leave(halt context.Context, cfg config) bool {
	// Unlike p.node.Leave, the internal Leave also obeys a context that was canceled before the call.
	err := p.leaveAndSave(halt, cfg, node.Of(p.node).Leave)
	halted := halt.Err() != nil
	if halted {
		p.log.Warn(p.program.says("ending at once"), "signal", context.Cause(halt))
	} else if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) { // without a halt, only -leave-timeout cancels the leave
		p.log.Error(p.program.says("the leave failed"), "err", err, "next", "raise -leave-timeout up to 30s, or stop fewer nodes at a time")
	} else if err != nil {
		p.log.Error(p.program.says("the leave failed"), "err", err)
	}
	return p.stopServers(halt) && err == nil && !halted
}

// leaveAndSave calls leave, which hands the node's entries over and may write a snapshot. -leave-timeout bounds only the
// handoff. The snapshot may take until halt is canceled.
func (p *process) leaveAndSave(halt context.Context, cfg config, leave func(context.Context) error) error {
	handover, cancel := context.WithTimeout(halt, cfg.leaveTimeout)
	defer cancel()
	err := leave(handover)
	timedOut := err != nil && handover.Err() != nil && halt.Err() == nil
	if !timedOut || !cfg.hasDataDir() {
		return err
	}
	p.log.Info(p.program.says("-leave-timeout is over: waiting until the snapshot is written"))
	return leave(halt) // a second call waits for the work of the first, and returns its result
}

func (c config) hasDataDir() bool { return c.DataDir != "" && !c.Client }

// slowDisk is the disk speed, in bytes a second, that is assumed when systemd is asked for time to write or read a snapshot.
const slowDisk = 2 << 20

// diskTime is how long it may take to write or read the snapshot of a full node.
func (c config) diskTime() time.Duration {
	const most = 24 * 60 * 60 // seconds
	return time.Minute + time.Duration(min(c.Memory/slowDisk, most))*time.Second
}
