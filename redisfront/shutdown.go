package redisfront

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/peercache/peercache/internal/base/tasks"
)

const (
	// leaveWait is how long a leaving node waits for Redis commands in flight. Commands that take longer fail.
	leaveWait = 2 * time.Second
	// During a shutdown, a connection keeps reading a partly received pipeline for at most restWait. It stops earlier
	// if the client sends nothing for restPause.
	restWait, restPause = time.Second, 100 * time.Millisecond
)

// Shutdown closes the listeners. It finishes and answers the commands that it has read, and then
// closes their connections. If ctx ends before that, it does what Close does, and returns an error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.stopReading()
	cutOff := context.AfterFunc(ctx, s.abort)
	s.running.Wait()
	orderly := cutOff()
	if _ = s.Close(); !orderly {
		return fmt.Errorf("redisfront: commands may be left without a reply: %w", ctx.Err())
	}
	return nil
}

// Close closes all listeners and connections at once. A write in flight may still take effect.
// Close does not close the node, and always returns nil.
func (s *Server) Close() error {
	s.abort()
	s.running.Wait()
	s.runner.Wait()
	s.unreport()
	s.agreement.close()
	s.unhook()
	return nil
}

func (s *Server) abort() {
	s.stop(net.Conn.Close)
	s.cancelCalls()
}

// stop closes the listeners, and calls end for each connection.
func (s *Server) stop(end func(net.Conn) error) {
	s.mu.Lock()
	s.closing.Store(true)
	for l := range s.listeners {
		_ = (*l).Close() // this makes Serve's Accept fail, so that Serve returns
	}
	s.mu.Unlock()
	for _, c := range s.allConns() {
		_ = end(c.socket) // the socket may be closed already
	}
}

// stopReading closes the listeners, and makes each connection close after answering the commands that it has begun.
func (s *Server) stopReading() {
	s.stop(func(c net.Conn) error { return c.SetReadDeadline(time.Unix(1, 0)) })
}

// leave is the server's OnLeave hook, which runs just before the node begins to refuse calls. It waits up to leaveWait
// for commands in flight. It closes no connection by force, so a slower command still gets its error reply.
func (s *Server) leave(ctx context.Context) {
	s.stopReading()
	done := make(chan struct{})
	go func() { // this goroutine ends once all connections have closed
		s.running.Wait()
		s.agreement.close()
		close(done)
	}()
	tasks.Doze(ctx, leaveWait, done)
}

// answerRest reads and answers the rest of a partly received pipeline during a shutdown. Otherwise the client would
// resend the whole pipeline, including the commands that have already run.
func (c *conn) answerRest() error {
	end := time.Now().Add(restWait)
	for !c.quit && !c.in.Guest && (c.in.Partial() || c.in.Full()) && time.Now().Before(end) {
		limit := time.Now().Add(restPause)
		err := os.ErrDeadlineExceeded
		// Retry after an early timeout, because a concurrent stopReading may overwrite the deadline.
		for errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(limit) {
			if err = c.socket.SetReadDeadline(limit); err == nil {
				err = c.in.Fill(c.stream)
			}
		}
		if err == nil {
			err = c.answer()
		}
		if err != nil {
			return err
		}
	}
	return nil
}
