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

// outlastHangUps keeps SIGHUP and SIGPIPE from killing the process, as redis-server does. So a node survives a closed terminal
// or log pipe. The returned channel receives each SIGHUP. Subcommands such as get do not call it.
func outlastHangUps() (hangUps <-chan os.Signal) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // a write to a broken pipe then returns an error
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c
}

// notifier tells systemd the state of a service with Type=notify: see sd_notify(3).
type notifier struct {
	socket string // the value of NOTIFY_SOCKET; empty disables notifications
	log    *slog.Logger
}

func newNotifier(cfg config, env func(string) string, log *slog.Logger) notifier {
	if cfg.leaveWithStdin { // NOTIFY_SOCKET was inherited, and belongs to the parent's service
		return notifier{}
	}
	return notifier{env("NOTIFY_SOCKET"), log}
}

// extendTimeout asks systemd to wait for d during the start or the stop, even if the unit allows less. The request is not
// repeated, so that a hanging disk cannot hold up a shutdown forever.
func (n notifier) extendTimeout(d time.Duration) {
	n.tell(fmt.Sprint("EXTEND_TIMEOUT_USEC=", d.Microseconds()))
}

func (n notifier) tell(state string) {
	if n.socket == "" {
		return
	}
	c, err := net.DialTimeout("unixgram", n.socket, time.Second) // package net reads a leading "@" as an abstract socket, as systemd does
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

// followParent makes the node leave when its parent closes its standard input. stop is canceled by signalled, or at the end
// of the input. That end does not count as a signal, so a parent may also send SIGTERM without cutting the handoff short.
//
// starting is the context for the node's start. It lasts for grace after the input has ended, because a node whose start is
// canceled cannot hand back the entries that it has already taken over.
func followParent(signalled context.Context, stdin *os.File, grace time.Duration) (starting, stop context.Context) {
	if info, err := stdin.Stat(); err == nil && info.Mode()&os.ModeCharDevice == 0 {
		// A terminal sends SIGINT to the parent too, which still needs the node for its last requests.
		signal.Ignore(os.Interrupt)
	}
	starting, giveUp := context.WithCancelCause(signalled)
	stop, leave := context.WithCancelCause(signalled)
	go func() { // ends with the input, or with the process
		_, _ = io.Copy(io.Discard, stdin) // a read error counts as the end of the input
		leave(errStdinEnded)
		time.AfterFunc(grace, func() { giveUp(errStdinEnded) })
	}()
	return starting, stop
}
