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
	// leaveWait is how long a node that leaves waits for the commands in flight. Then they fail.
	leaveWait = 2 * time.Second
	// A connection that ends reads the rest of a pipeline for restWait at most, while no pause is over restPause.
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
		_ = (*l).Close() // Serve gets the error
	}
	s.mu.Unlock()
	for _, c := range s.allConns() {
		_ = end(c.socket) // it may be closed already
	}
}

// stopReading makes each connection end after the commands that it has begun.
func (s *Server) stopReading() {
	s.stop(func(c net.Conn) error { return c.SetReadDeadline(time.Unix(1, 0)) })
}

// leave runs when the node has handed its entries over, and is about to refuse calls. It closes no
// connection by force, so a command that takes longer still gets its error.
func (s *Server) leave(ctx context.Context) {
	s.stopReading()
	done := make(chan struct{})
	go func() { // ends with the connections
		s.running.Wait()
		s.agreement.close()
		close(done)
	}()
	tasks.Doze(ctx, leaveWait, done)
}

// answerRest answers a pipeline that is read in part. Otherwise its client would send all of it again.
func (c *conn) answerRest() error {
	end := time.Now().Add(restWait)
	for !c.quit && !c.in.Guest && (c.in.Partial() || c.in.Full()) && time.Now().Before(end) {
		limit := time.Now().Add(restPause)
		err := os.ErrDeadlineExceeded
		for errors.Is(err, os.ErrDeadlineExceeded) && time.Now().Before(limit) { // stopReading may move the deadline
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
