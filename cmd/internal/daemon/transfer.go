package daemon

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/peercache/peercache/cmd/internal/transfer"
	"github.com/peercache/peercache/internal/miss"
	"github.com/peercache/peercache/redisfront"
)

const (
	importHelp = `
Copies the strings, hashes, sets and sorted sets of a Redis into the cluster, with their times to live. It changes nothing in Redis.
The keys go where the nodes' patterns put them. It never brings back a key that keep-deleted protects.
` + transferHelp
	exportHelp = `
Copies the strings, hashes, sets and sorted sets that Redis clients see in the cluster into a Redis, with their times to live.
It changes nothing in the cluster.
` + transferHelp
	transferHelp = `
URL is redis://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE], rediss://… for TLS, or unix:PATH. Others can see a command
line, so better give the password in ` + cliPassword + ` or in a file. docs/moving.md has the steps of a switch.`
)

var (
	errMissing = errors.New("some keys are missing in the target")
	errNoKeys  = errors.New("the source has no keys to copy: check its address, the database and -prefix")
)

// copies reports whether a command is import or export.
func (c *command) copies() bool { return c.name == "import" || c.name == "export" }

// transfer runs import or export, and prints what became of the keys.
func (t *tool) transfer(ctx context.Context) error {
	pipe := transfer.NewPipe(t.timeout + time.Minute) // the listener has deadlines of its own, and says more
	stop, err := t.serveKeys(ctx, pipe)
	if err != nil {
		return err
	}
	defer stop()
	from, to := transfer.End{Name: "Redis", Dial: t.copy.redis.Dialer(t.timeout)}, transfer.End{Name: "the cluster", Dial: pipe.Dial}
	o := t.copy.Options
	if o.MaxValue = maxValue; t.name == "export" {
		from, to = to, from
	} else if o.DryRun { // no member is asked to store anything, so none refuses a value
		o.MaxValue = t.node.MaxValue()
	}
	if t.errTerminal {
		o.Progress = t.showProgress()
	}
	report, err := transfer.Copy(ctx, from, to, o)
	if t.errTerminal {
		fmt.Fprint(t.err, "\r\x1b[K")
	}
	if errors.Is(err, transfer.ErrNotEmpty) && t.name == "export" {
		return fmt.Errorf("%w, so nothing was copied. Empty it first: sessions that were deleted in the cluster would stay there, also with -merge", err)
	} else if errors.Is(err, transfer.ErrNotEmpty) {
		return fmt.Errorf("%w, so nothing was copied. If it is in use, a copy brings back what was deleted there, such as sessions after a logout. "+
			"To copy all the same, give -merge", err)
	}
	if err == nil || report.Seen() > 0 {
		t.printReport(&report)
	}
	switch {
	case err != nil && report.Seen() > 0 && !o.DryRun:
		return fmt.Errorf("the copy is incomplete, and -merge continues it: %w", err)
	case err == nil && report.Missing() > 0:
		return errMissing
	case err == nil && report.Seen() == 0:
		return errNoKeys
	}
	return err
}

func (t *tool) printReport(r *transfer.Report) {
	if t.copy.DryRun {
		fmt.Fprintln(t.out, "This is a dry run, and nothing was written.")
	}
	if list := t.copy.Databases; len(list) > 0 {
		fmt.Fprintf(t.out, "Only the databases %v were read.\n", list)
	}
	r.Print(t.out)
}

// serveKeys starts a Redis listener with the members' patterns.
func (t *tool) serveKeys(ctx context.Context, pipe *transfer.Pipe) (stop func(), err error) {
	patterns, err := redisfront.ClusterPatterns(ctx, t.node)
	if miss.Is(err) {
		return nil, errors.New("no node has made its patterns known: want a node with -redis that is newer than v0.2.0")
	} else if err != nil {
		return nil, err
	}
	server, err := redisfront.New(t.node, redisfront.Options{Patterns: patterns})
	if err != nil {
		return nil, err
	}
	served := make(chan struct{})
	go func() { // ends with stop
		defer close(served)
		_ = server.Serve(pipe) // it closes the pipe, so a failure ends the copy
	}()
	return func() {
		_ = errors.Join(server.Close(), pipe.Close()) // every command has its reply, or the copy has failed
		<-served
	}, nil
}

// showProgress returns a function that rewrites one line of the terminal.
func (t *tool) showProgress() func(*transfer.Report) {
	begin := time.Now()
	var shown time.Time
	return func(r *transfer.Report) {
		if time.Since(shown) >= 200*time.Millisecond {
			shown = time.Now()
			fmt.Fprintf(t.err, "\r\x1b[K%d keys in %v, %d missing", r.Seen(), time.Since(begin).Round(time.Second), r.Missing())
		}
	}
}
