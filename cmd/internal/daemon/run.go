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
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/dashboard"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/config/address"
	"github.com/peercache/peercache/internal/config/memlimit"
	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/pubsub"
	"github.com/peercache/peercache/ratelimit"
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
func (prog Program) run(args []string, env func(string) string, stdout, stderr io.Writer, signals <-chan os.Signal) int {
	stop, halt, end := untilSignals(signals)
	defer end()
	args = prog.asFlags(args)
	if prog == Peercache && len(args) > 0 && (args[0] == "status" || args[0] == "health") {
		env = debian.variables(stop, args[1:], env)
	}
	if len(args) > 0 && args[0] == "status" {
		return prog.runStatus(stop, args[1:], env, stdout, stderr)
	}
	if len(args) > 0 && args[0] == "health" {
		return prog.runHealth(stop, args[1:], env, stdout, stderr)
	}
	if c := prog.command(args); c != nil {
		return c.run(stop, args[1:], env, newConsole(stdout, stderr))
	}
	cfg, err := prog.parseConfig(args, env)
	switch {
	case errors.Is(err, flag.ErrHelp):
		prog.printUsage(stdout)
		return exitOK
	case errors.Is(err, errVersion):
		fmt.Fprintln(stdout, prog, version(), runtime.Version())
		return exitOK
	case err != nil:
		fmt.Fprintf(stderr, "%s: %v\n", prog, err)
		return exitUsage
	}
	return prog.runNode(stop, halt, cfg, env, stdout, stderr)
}

// runNode runs a node until stop is canceled, and then leaves the cluster gracefully. Canceling halt aborts the leave.
func (prog Program) runNode(stop, halt context.Context, cfg config, env func(string) string, stdout, stderr io.Writer) int {
	hangUps, starting := outlastHangUps(), stop
	if cfg.leaveWithStdin {
		starting, stop = followParent(stop, os.Stdin, cfg.leaveTimeout)
	}
	log := cfg.logger(stderr)
	prog.warnOfVariables(log, os.Environ(), env)
	cfg.warnOfSlips(log)
	systemd := newNotifier(cfg, env, log)
	if cfg.hasDataDir() {
		systemd.extendTimeout(cfg.DataWait + cfg.diskTime())
	}
	node.Behind(&cfg.Config).LeaveContext = func() (context.Context, context.CancelFunc) {
		return context.WithTimeout(halt, cfg.leaveTimeout)
	}
	p, err := start(starting, cfg, log)
	if err != nil {
		if starting.Err() != nil {
			err = fmt.Errorf("%w while the node was starting", context.Cause(stop))
		}
		fmt.Fprintf(stderr, "%s: %s\n", prog, tame(err.Error()))
		return exitFailed
	}
	if err := p.announce(stdout); err != nil {
		log.Warn(prog.says("cannot print the addresses"), "err", err)
	}
	systemd.tell("READY=1") // even below Config.Fence, or the first node of a cluster could never start
	p.wait(stop, cfg, hangUps)
	systemd.tell("STOPPING=1")
	if cfg.hasDataDir() {
		systemd.extendTimeout(cfg.leaveTimeout + cfg.diskTime())
	}
	if !p.leave(halt, cfg) {
		return exitFailed
	}
	return exitOK
}

// process is the running node and its servers.
type process struct {
	program  Program
	redis    *redisListener // nil without -redis
	node     *cluster.Node
	secrets  []string     // the cluster's secrets as they were last read
	unread   string       // the error of the last attempt to read the secrets, or ""
	server   *http.Server // nil with -http off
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
	p := &process{program: cfg.program, secrets: secrets, log: log}
	files := shareFiles(openFiles(), cfg.redis.addr != "", cfg.http != "")
	if p.redis, err = listenRedis(ctx, cfg.redis, files.redis, log); err != nil {
		return nil, err
	}
	if p.redis != nil && cfg.redis.passwordFile != "" && settings.TrailingComment.MatchString(p.redis.options.Password) {
		log.Warn(cfg.program.says(settings.CommentWarning), "setting", "-"+passwordFlag)
	}
	h := &startingHandler{name: cfg.Name, token: token, redis: p.redis}
	cfg.OnDataWait = h.onDataWait
	if err := p.serveHTTP(ctx, cfg.http, token, files.http, h); err != nil {
		p.redis.stop(ctx)
		return nil, err
	}
	files.warn(cfg.program, log)
	if p.node, err = startNode(ctx, cfg, secrets, log); err == nil {
		ratelimit.Serve(p.node) // so that this node can count the rate limits of Go applications that are its clients
		if err = p.serve(cfg, token, h); err == nil {
			return p, nil
		}
		leaving, cancel := node.Behind(&cfg.Config).LeaveContext()
		defer cancel()
		// Leave gracefully, because the node has joined and may already own entries.
		err = errors.Join(err, node.Of(p.node).Leave(leaving), p.node.Close())
	}
	p.stopServers(ctx)
	if 0 < cfg.Memory && cfg.Memory < 1<<20 {
		err = fmt.Errorf("%w (-memory counts bytes unless it has a unit, like 512MiB)", err)
	}
	return nil, err
}

// serveHTTP starts the HTTP server, unless the address is empty.
func (p *process) serveHTTP(ctx context.Context, addr, token string, limits httpLimits, h http.Handler) error {
	if addr == "" {
		return nil
	}
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("-http %s: %w", addr, err)
	}
	if err := checkOpen(ln, token); err != nil {
		return errors.Join(fmt.Errorf("-http %s: %w", addr, err), ln.Close())
	}
	p.server, p.listener, p.served = newServer(h, limits, p.log), ln, make(chan error, 1)
	go func() { p.served <- p.server.Serve(ln) }() // ended and awaited by stopHTTP
	return nil
}

// serve starts to answer Redis and HTTP clients, once the node has joined the cluster.
func (p *process) serve(cfg config, token string, h *startingHandler) error {
	health.Watch(p.node) // must precede the first write, to see whether the node has started empty
	pubsub.Open(p.node)  // needed even without a Redis listener, because client nodes publish through a member
	collectors, err := p.redis.serve(p.node)
	if err != nil {
		return err
	}
	if p.server == nil { // even without HTTP, the dashboards of other nodes ask this one for its statistics
		dashboard.New(p.node, dashboard.Options{Sampler: cfg.sampler, Logger: p.log})
		return nil
	}
	a, err := p.program.newAPI(p.node, token, dashboard.Options{Sampler: cfg.sampler, ShowKeysOf: cfg.showKeys}, p.log, collectors...)
	h.api.Store(a)
	return err
}

// announce prints the actual addresses of the node.
func (p *process) announce(w io.Writer) error {
	var httpAddr string
	if p.listener != nil {
		httpAddr = p.listener.Addr().String()
	}
	return json.NewEncoder(w).Encode(struct {
		Name   string `json:"name"`
		Gossip string `json:"gossip"`
		Peer   string `json:"peer"`
		HTTP   string `json:"http,omitempty"`
		Redis  string `json:"redis,omitempty"`
	}{p.node.Name(), p.node.GossipAddr(), p.node.PeerAddr(), httpAddr, p.redis.addr()})
}

// wait blocks until stop is canceled or a server fails. Meanwhile it reloads changed secrets and certificates.
func (p *process) wait(stop context.Context, cfg config, hangUps <-chan os.Signal) {
	tick := node.Of(p.node).Tasks.Beat.NewTicker(secretInterval)
	defer tick.Stop()
	container := memlimit.OfContainer()
	for {
		select {
		case <-tick.C:
			p.renewSecrets(cfg)
			p.redis.renewCertificate()
			container = p.checkContainer(cfg, container)
		case <-hangUps:
			p.log.Info(p.program.says("SIGHUP is ignored: secrets and certificates are read again when they change, and SIGTERM ends the node"))
		case <-stop.Done():
			p.log.Info(p.program.says("leaving"), "signal", context.Cause(stop))
			return
		case <-p.redis.ended():
			return
		case err := <-p.served:
			p.served <- err // put the error back, because stopHTTP receives it too
			p.log.Error(p.program.says("the HTTP server failed"), "err", err)
			return
		}
	}
}

// checkContainer warns if the container's limit has changed, and -memory does not fit now. It returns the new limit.
func (p *process) checkContainer(cfg config, before memlimit.Container) memlimit.Container {
	now := memlimit.OfContainer()
	if err := now.Check(cfg.Memory); err != nil && now != before && !cfg.Client {
		p.log.Warn(p.program.says("Memory does not fit: "+err.Error()), "memory_mib", cfg.Memory>>20)
	}
	return now
}

// stopServers stops the Redis and HTTP servers in parallel. It returns false if either had failed.
func (p *process) stopServers(ctx context.Context) bool {
	redis := make(chan bool)
	go func() { redis <- p.redis.stop(ctx) }()
	ok := p.stopHTTP(ctx)
	return <-redis && ok
}

// stopHTTP stops the HTTP server, and returns false if it had failed. It waits for requests in flight until ctx ends or
// drainTimeout has passed.
func (p *process) stopHTTP(ctx context.Context) bool {
	if p.server == nil {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	if err := p.server.Shutdown(ctx); err != nil { // even after an error, the listener is closed
		p.log.Warn(p.program.says("some requests were cut off"), "err", err)
		_ = p.server.Close()
	}
	return errors.Is(<-p.served, http.ErrServerClosed)
}

// peerTries is how many ports after the gossip port startNode tries for the peer port.
const peerTries = 100

func startNode(ctx context.Context, cfg config, secrets []string, log *slog.Logger) (*cluster.Node, error) {
	c := cfg.Config
	c.Logger = log
	if len(secrets) > 0 {
		c.Secret, c.OldSecrets = secrets[0], secrets[1:]
	}
	host, port, _ := net.SplitHostPort(c.Bind) // parseConfig has checked it
	gossip, _ := strconv.Atoi(port)
	if c.Client || c.Peer != "" || gossip == 0 {
		return cluster.Start(ctx, c)
	}
	for p := gossip + 1; p <= min(gossip+peerTries, 65535); p++ {
		c.Peer = net.JoinHostPort(host, strconv.Itoa(p))
		node, err := cluster.Start(ctx, c)
		if !address.IsErrno(err, syscall.EADDRINUSE) || !inUse(ctx, c.Peer) { // the next peer port would not help if the gossip port is in use
			return node, err
		}
	}
	return nil, fmt.Errorf("-bind %s: none of the %d ports after it is free: give one with -peer", c.Bind, peerTries)
}

func inUse(ctx context.Context, addr string) bool {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", addr)
	if err != nil {
		return address.IsErrno(err, syscall.EADDRINUSE)
	}
	_ = ln.Close()
	return false
}
