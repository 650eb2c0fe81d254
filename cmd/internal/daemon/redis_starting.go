package daemon

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

// Redis clients wait in the listen backlog while the node starts, which usually takes a moment. After one of these timeouts
// their commands get an error, so that an application's requests do not hang.

const (
	redisStartTimeout = 10 * time.Second // counted from the opening of the listener
	redisDataTimeout  = 3 * time.Second  // counted from when the node begins to wait for other nodes, which may take long

	maxRefused  = 256 // how many connections get error replies at a time; further ones are closed
	refusedIdle = 5 * time.Second

	// startingReply goes to clients that have not authenticated, so it names no node.
	startingReply = "-UNAVAILABLE the node is starting, and does not serve yet: \"peercache status\" says what it waits for\r\n"
)

// refuser answers every Redis command with the error startingReply, while the node is slow to start.
type refuser struct {
	listener deadlineListener
	tls      *tls.Config // nil for none
	ctx      context.Context
	cancel   context.CancelFunc
	once     sync.Once // starts the accept loop once, however often after is called
	running  sync.WaitGroup
}

// deadlineListener is a TCP or Unix listener.
type deadlineListener interface {
	net.Listener
	SetDeadline(time.Time) error
}

func newRefuser(l net.Listener, config *tls.Config) *refuser {
	r := &refuser{listener: l.(deadlineListener)}
	if l.Addr().Network() != "unix" {
		r.tls = config
	}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// after starts refusing commands once d has passed. Of several calls, the earliest deadline wins. Do not call it after stop.
func (r *refuser) after(d time.Duration) {
	r.running.Go(func() { // ends with stop
		tasks.Sleep(r.ctx, d)
		r.once.Do(r.accept)
	})
}

// stop ends the refusals, and leaves the listener open. It closes the refused connections, so that their clients reconnect
// and repeat the AUTH or SELECT that has failed.
func (r *refuser) stop() {
	if r.ctx.Err() != nil {
		return
	}
	r.cancel()
	_ = r.listener.SetDeadline(time.Unix(1, 0)) // fails only for a closed listener, whose Accept has returned
	r.running.Wait()
	_ = r.listener.SetDeadline(time.Time{})
}

func (r *refuser) accept() {
	places := make(chan struct{}, maxRefused)
	for r.ctx.Err() == nil {
		c, err := r.listener.Accept()
		if err != nil { // a temporary error such as too many open files, or the deadline that stop sets
			tasks.Sleep(r.ctx, 100*time.Millisecond)
			continue
		}
		select {
		case places <- struct{}{}:
			r.running.Go(func() { // ends with the connection, or with stop
				r.answer(c)
				<-places
			})
		default:
			_ = c.Close()
		}
	}
}

func (r *refuser) answer(socket net.Conn) {
	defer socket.Close()
	defer context.AfterFunc(r.ctx, func() { _ = socket.Close() })()
	c := socket
	if r.tls != nil {
		c = tls.Server(socket, r.tls)
	}
	in := bufio.NewReader(c)
	for {
		_ = c.SetDeadline(time.Now().Add(refusedIdle)) // fails only for a closed connection, as the read does
		if err := skipCommand(in); err != nil {
			return
		}
		if _, err := io.WriteString(c, startingReply); err != nil {
			return
		}
	}
}

// skipCommand reads one command, and keeps nothing of it.
func skipCommand(in *bufio.Reader) error {
	line := ""
	for line == "" {
		var err error
		if line, err = readLine(in); err != nil {
			return err
		}
	}
	if line[0] != '*' { // an inline command
		return nil
	}
	args, err := strconv.Atoi(line[1:])
	if err != nil {
		return err
	}
	for range args {
		if line, err = readLine(in); err != nil {
			return err
		}
		size, err := strconv.ParseUint(strings.TrimPrefix(line, "$"), 10, 30)
		if err != nil {
			return err
		}
		if _, err := in.Discard(int(size) + len("\r\n")); err != nil {
			return err
		}
	}
	return nil
}

// readLine returns the next line without surrounding white space. It fails if the line exceeds the reader's buffer.
func readLine(in *bufio.Reader) (string, error) {
	line, err := in.ReadSlice('\n')
	return strings.TrimSpace(string(line)), err
}
