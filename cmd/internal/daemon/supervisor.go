package daemon

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// outlastHangUps keeps the node running when its terminal is closed or the reader of its log has gone,
// as redis-server does. It holds for the rest of the process. Commands do not call it.
func outlastHangUps() (hangUps <-chan os.Signal) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a write to a broken pipe then returns an error
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c
}

// notifier tells systemd the state of a service with Type=notify: see sd_notify(3).
type notifier struct {
	socket string // empty if nobody listens
	log    *slog.Logger
}

func newNotifier(cfg config, env func(string) string, log *slog.Logger) notifier {
	if cfg.leaveWithStdin { // the socket is that of the parent's service
		return notifier{}
	}
	return notifier{env("NOTIFY_SOCKET"), log}
}

// extendTimeout asks systemd to wait this long for the start or the stop, also if the unit allows less.
// It is asked only once, so that a disk that hangs cannot hold a shutdown up for ever.
func (n notifier) extendTimeout(d time.Duration) {
	n.tell(fmt.Sprint("EXTEND_TIMEOUT_USEC=", d.Microseconds()))
}

func (n notifier) tell(state string) {
	if n.socket == "" {
		return
	}
	c, err := net.DialTimeout("unixgram", n.socket, time.Second) // it takes systemd's "@" for an abstract socket
	if err == nil {
		defer c.Close()
		_ = c.SetWriteDeadline(time.Now().Add(time.Second)) // it fails only for a closed connection
		_, err = c.Write([]byte(state))
	}
	if err != nil {
		n.log.Warn(Peercache.says("cannot notify systemd"), "state", state, "err", err)
	}
}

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
