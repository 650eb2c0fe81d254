package daemon

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/peercache/peercache/cluster"
)

// Exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// drainTimeout is how long requests may still take after the node has left.
const drainTimeout = 2 * time.Second

// run is the whole program. It returns the exit status.
func run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	stop, halt, end := untilSignals(signals)
	defer end()
	if len(args) > 0 && args[0] == "status" {
		return runStatus(stop, args[1:], env, stdout, stderr)
	}
	cfg, err := parseConfig(args, env)
	switch {
	case errors.Is(err, flag.ErrHelp):
		printUsage(stdout)
		return exitOK
	case errors.Is(err, errVersion):
		printVersion(stdout)
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "demo-node: %v\n", err)
		return exitUsage
	}
	log := cfg.logger(stderr)
	warnOfVariables(log, os.Environ(), env)
	cfg.warnOfNames(log)
	p, err := start(stop, cfg, log)
	if err != nil {
		if stop.Err() != nil {
			err = fmt.Errorf("%w while the node was starting", context.Cause(stop))
		}
		fmt.Fprintf(stderr, "demo-node: %v\n", err)
		return exitFailed
	}
	if err = p.announce(stdout); err != nil {
		log.Error("demo-node: cannot print the addresses", "err", err)
	} else {
		p.wait(stop, cfg)
	}
	if !p.leave(halt, cfg.leaveTimeout) || err != nil {
		return exitFailed
	}
	return exitOK
}

// untilSignals returns a context that ends with the first signal, and one that ends with the second.
func untilSignals(signals <-chan os.Signal) (first, second context.Context, end func()) {
	second, halt := context.WithCancelCause(context.Background())
	first, stop := context.WithCancelCause(second)
	go func() { // ends with second
		for _, cancel := range []context.CancelCauseFunc{stop, halt} {
			select {
			case s := <-signals:
				cancel(errors.New(s.String()))
			case <-second.Done():
			}
		}
	}()
	return first, second, func() { halt(nil) }
}

// process is the running node and its HTTP server.
type process struct {
	node     *cluster.Node
	secrets  []string // as they were last read
	unread   string   // why they could not be read the last time; empty if they could
	server   *http.Server
	listener net.Listener
	served   chan error // gets the error with which the server ended
	log      *slog.Logger
}

func start(ctx context.Context, cfg config, log *slog.Logger) (*process, error) {
	secrets, err := cfg.readSecrets()
	if err == nil {
		err = cfg.checkSecrets(secrets)
	}
	if err != nil {
		return nil, err
	}
	token, err := cfg.readToken()
	if err != nil {
		return nil, err
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", cfg.http)
	if err != nil {
		return nil, fmt.Errorf("-http %s: %w", cfg.http, err)
	}
	if err := checkOpen(ln, token); err != nil {
		return nil, errors.Join(fmt.Errorf("-http %s: %w", cfg.http, err), ln.Close())
	}
	h := new(startingHandler)
	p := &process{secrets: secrets, server: newServer(h, log), listener: ln, served: make(chan error, 1), log: log}
	go func() { p.served <- p.server.Serve(ln) }() // ended and awaited by stopHTTP
	if p.node, err = startNode(ctx, cfg, secrets, log); err == nil {
		var a *api
		if a, err = newAPI(p.node, token, cfg.sampler, log); err == nil {
			h.api.Store(a)
			return p, nil
		}
		err = errors.Join(err, p.node.Close())
	}
	p.stopHTTP(ctx)
	if 0 < cfg.Memory && cfg.Memory < 1<<20 {
		err = fmt.Errorf("%w (-memory counts bytes unless it has a unit, like 512MiB)", err)
	}
	return nil, err
}

// announce prints the actual addresses of the node.
func (p *process) announce(w io.Writer) error {
	return json.NewEncoder(w).Encode(struct {
		Name   string `json:"name"`
		Gossip string `json:"gossip"`
		Peer   string `json:"peer"`
		HTTP   string `json:"http"`
	}{p.node.Name(), p.node.GossipAddr(), p.node.PeerAddr(), p.listener.Addr().String()})
}

// wait returns when the process must end.
func (p *process) wait(stop context.Context, cfg config) {
	tick := time.NewTicker(secretInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			p.renewSecrets(cfg)
		case <-stop.Done():
			p.log.Info("demo-node: leaving", "signal", context.Cause(stop))
			return
		case err := <-p.served:
			p.served <- err // for stopHTTP
			p.log.Error("demo-node: the HTTP server failed", "err", err)
			return
		}
	}
}

// leave lets the node leave the cluster, and then stops the HTTP server. It reports whether
// all went well. When halt ends, it does so at once.
func (p *process) leave(halt context.Context, timeout time.Duration) bool {
	ctx, cancel := context.WithTimeout(halt, timeout)
	defer cancel()
	err := p.node.Leave(ctx)
	if halt.Err() != nil {
		p.log.Warn("demo-node: ending at once", "signal", context.Cause(halt))
	} else if err != nil {
		p.log.Error("demo-node: the leave failed", "err", err)
	}
	return p.stopHTTP(halt) && err == nil
}

// stopHTTP stops the HTTP server, and reports whether it had run until then. Requests may take until
// ctx ends, or the drain timeout.
func (p *process) stopHTTP(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := p.server.Shutdown(ctx); err != nil { // the listener is closed
		p.log.Warn("demo-node: some requests were cut off", "err", err)
		_ = p.server.Close()
	}
	return errors.Is(<-p.served, http.ErrServerClosed)
}
