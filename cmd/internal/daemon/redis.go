package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/metrics/redismetrics"
	"github.com/peercache/peercache/redisfront"
)

// redisListener serves Redis clients. A process without -redis has a nil one, whose methods do nothing.
type redisListener struct {
	options  redisfront.Options
	listener net.Listener
	madeDir  string             // the socket's directory, if this process has made it
	cert     *certificate       // nil without TLS
	refuser  *refuser           // answers with errors while the node is slow to start
	server   *redisfront.Server // nil until the node has joined
	done     chan struct{}      // closed when the server has stopped accepting
	err      error              // the result of Serve; read it only after done is closed
}

// listenRedis checks the settings and opens the listener. It runs before the node joins, so that a wrong setting causes no
// handoff of entries. Clients wait in the listen backlog until serve is called, or the start takes too long.
func listenRedis(ctx context.Context, cfg redisConfig, clients int, log *slog.Logger) (*redisListener, error) {
	if cfg.addr == "" {
		return nil, nil
	}
	password, err := readPassword(passwordFlag, cfg.passwordFile)
	if err != nil {
		return nil, err
	}
	password = cmp.Or(password, cfg.password)
	r := &redisListener{options: redisfront.Options{Patterns: cfg.patterns, MaxConnections: clients, Logger: log}}
	r.options.Password, r.options.OtherPasswords = passwordForms(password)
	if cfg.certFile != "" {
		r.cert = &certificate{certFile: cfg.certFile, keyFile: cfg.keyFile}
		if _, err := r.cert.load(); err != nil {
			return nil, err
		}
		r.cert.warnOfDates(log, time.Now())
		r.options.TLS = r.cert.config()
	}
	if path, socket := strings.CutPrefix(cfg.addr, unixScheme); socket && os.Mkdir(filepath.Dir(path), 0o700) == nil {
		r.madeDir = filepath.Dir(path) // if Mkdir failed and the directory is missing, Listen reports that
	}
	if r.listener, err = redisfront.Listen(ctx, cfg.addr); err != nil {
		r.removeDir()
		return nil, fmt.Errorf("-redis %s: %w", cfg.addr, err)
	}
	if at, tcp := r.listener.Addr().(*net.TCPAddr); tcp && !at.IP.IsLoopback() && password == "" {
		err := fmt.Errorf("-redis %s: other machines can reach it: give a password with -%s or %s, or listen on 127.0.0.1:%d", cfg.addr, passwordFlag, passwordVariable, at.Port)
		return nil, errors.Join(err, r.listener.Close())
	}
	r.refuser = newRefuser(r.listener, r.options.TLS)
	r.refuseAfter(redisStartTimeout)
	return r, nil
}

// refuseAfter makes the listener answer commands with an error once d has passed, until serve is called.
func (r *redisListener) refuseAfter(d time.Duration) {
	if r != nil {
		r.refuser.after(d)
	}
}

// serve starts to answer clients, and returns the collectors of the server's metrics.
func (r *redisListener) serve(node *cluster.Node) (_ []prometheus.Collector, err error) {
	if r == nil {
		return nil, nil
	}
	if r.server, err = redisfront.New(node, r.options); err != nil {
		return nil, err
	}
	r.refuser.stop()
	r.done = make(chan struct{})
	go func() { // ended and awaited by stop
		defer close(r.done)
		if r.err = r.server.Serve(r.listener); r.err != nil {
			r.options.Logger.Error(Peercache.says("the Redis listener failed"), "err", r.err)
		}
	}()
	return []prometheus.Collector{redismetrics.NewCollector(r.server)}, nil
}

// addr returns host:port, or the path of the socket.
func (r *redisListener) addr() string {
	if r == nil {
		return ""
	}
	return r.listener.Addr().String()
}

// ended returns a channel that is closed when the server accepts no more clients.
func (r *redisListener) ended() <-chan struct{} {
	if r == nil {
		return nil
	}
	return r.done
}

// renewCertificate gives new connections the certificate in the files, if that has changed.
func (r *redisListener) renewCertificate() {
	if r == nil || r.cert == nil {
		return
	}
	if changed, err := r.cert.load(); err != nil {
		r.options.Logger.Warn(Peercache.says("cannot use the new certificate, keeping the old one"), "err", err)
	} else if changed {
		r.options.Logger.Info(Peercache.says("using a new certificate"))
	}
	r.cert.warnOfDates(r.options.Logger, time.Now())
}

// stop closes the listener, and returns false if the server had failed. It waits for commands in flight until ctx ends or
// drainTimeout has passed.
func (r *redisListener) stop(ctx context.Context) bool {
	if r == nil {
		return true
	}
	defer r.removeDir()
	r.refuser.stop()
	if r.server == nil {
		return r.listener.Close() == nil
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := r.server.Shutdown(ctx); err != nil {
		r.options.Logger.Warn(Peercache.says("some commands were cut off"), "err", err)
		_ = r.server.Close()
	}
	<-r.done
	return r.err == nil
}

// removeDir removes the socket's directory if this process created it, because a parent that was killed cannot clean up.
func (r *redisListener) removeDir() {
	if r.madeDir != "" {
		_ = os.Remove(r.madeDir) // fails if others have put files there
	}
}
