package daemon

import (
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"time"
)

var errStdinEnded = errors.New("standard input ended")

// followParent ties the process to the parent that holds its standard input. stop ends with
// signalled or with the input. The end of the input does not count as a signal, so a parent may
// also send SIGTERM without cutting the handover short.
//
// starting is for the node's start. It lasts for grace after the input has ended, because a node
// whose start is cancelled cannot hand back what it has already taken over.
func followParent(signalled context.Context, stdin *os.File, grace time.Duration) (starting, stop context.Context) {
	if info, err := stdin.Stat(); err == nil && info.Mode()&os.ModeCharDevice == 0 {
		// A terminal sends it to the parent too, which needs the node for its last requests.
		signal.Ignore(os.Interrupt)
	}
	starting, giveUp := context.WithCancelCause(signalled)
	stop, leave := context.WithCancelCause(signalled)
	go func() { // ends with the input, or with the process
		_, _ = io.Copy(io.Discard, stdin) // an error is an end too
		leave(errStdinEnded)
		time.AfterFunc(grace, func() { giveUp(errStdinEnded) })
	}()
	return starting, stop
}
