package daemon

import (
	"fmt"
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
