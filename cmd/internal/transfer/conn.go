package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
)

// conn is a connection to the source or the target of a copy. Its errors name that server, and never quote a key or a
// password. One goroutine uses it at a time.
type conn struct {
	redis.Conn
	name   string
	dial   func() (redis.Conn, func() bool, error) // also returns the new connection's value for the field stop
	stop   func() bool
	server server // what the server reported about itself on the first connection

	db       int
	lastUsed time.Time
	redials  int
}

var errNoDatabase = errors.New("there is no such database")

// maxIdle is how long a connection may be idle before it is tested with a PING. Redis's shortest idle timeout is a second.
const maxIdle = 250 * time.Millisecond

// open connects to the source or the target. The connection is closed when ctx ends.
func open(ctx context.Context, e End) (*conn, error) {
	c := &conn{name: e.Name}
	c.dial = func() (redis.Conn, func() bool, error) {
		dialed, err := e.Dial(ctx)
		if err != nil {
			return nil, nil, err
		}
		return dialed, context.AfterFunc(ctx, func() { _ = dialed.Close() }), nil
	}
	var err error
	if c.Conn, c.stop, err = c.dial(); err != nil {
		return nil, c.failed(err)
	}
	if c.server, err = c.identify(); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *conn) close() {
	c.stop()
	_ = c.Close() // all replies have come, or the copy has failed
}

// wake replaces a connection that the server has closed while it was idle. It tests the connection before
// a command is sent, because a write that got no reply cannot be repeated.
func (c *conn) wake() error {
	if c.dial == nil || time.Since(c.lastUsed) < maxIdle {
		return nil
	}
	_, err := c.ask("PING")
	if err == nil || code(err) != "" { // an error reply also shows that the connection works
		return nil
	}
	return c.redial()
}

// redial replaces the connection, and selects the same database. It fails if the server's run_id has changed.
func (c *conn) redial() error {
	dialed, stop, err := c.dial()
	if err != nil {
		return c.failed(err)
	}
	c.close()
	c.Conn, c.stop = dialed, stop
	c.redials++
	now, err := c.identify()
	if err != nil {
		return err
	}
	if now.runID != c.server.runID {
		return fmt.Errorf("%s was restarted or replaced during the copy", c.name)
	}
	if c.db == 0 {
		return nil
	}
	if _, err := c.ask("SELECT", c.db); err != nil {
		return c.failed(err)
	}
	return nil
}

// ask sends one command without testing the connection first. Its error may quote the command's key, so callers pass it
// through failed.
func (c *conn) ask(name string, args ...any) (any, error) {
	c.lastUsed = time.Now()
	return c.Do(name, args...)
}

// failed wraps an error with the server's name. It cuts off the command's arguments, which Redis may quote in a reply.
func (c *conn) failed(err error) error {
	if reply, ok := errors.AsType[redis.Error](err); ok {
		text, _, _ := strings.Cut(string(reply), ", with args")
		return fmt.Errorf("%s answers %q", c.name, text)
	}
	return fmt.Errorf("%s: %w", c.name, err)
}

// code returns the first word of an error reply, or "" for anything else.
func code(reply any) string {
	text, _ := reply.(redis.Error)
	first, _, _ := strings.Cut(string(text), " ")
	return first
}

func (c *conn) do(name string, args ...any) (any, error) {
	if err := c.wake(); err != nil {
		return nil, err
	}
	reply, err := c.ask(name, args...)
	if err != nil {
		return nil, c.failed(err)
	}
	return reply, nil
}

// use selects a database, unless it is selected already. So a server without SELECT works for database 0.
func (c *conn) use(db int) error {
	if db == c.db {
		return nil
	}
	if err := c.wake(); err != nil {
		return err
	}
	switch _, err := c.ask("SELECT", db); {
	case code(err) != "" && strings.Contains(err.Error(), "out of range"):
		return fmt.Errorf("%s: %w: %d", c.name, errNoDatabase, db)
	case err != nil:
		return c.failed(err)
	}
	c.db = db
	return nil
}

// batchKeys is the COUNT argument of each SCAN.
const batchKeys = 1000

// scan calls f with each page of the keys that have one of the prefixes, or of all keys if there is no prefix. Redis may
// list a key twice.
func (c *conn) scan(prefixes []string, f func(keys [][]byte) error) error {
	args := []any{"0", "COUNT", batchKeys}
	if len(prefixes) == 1 {
		args = append(args, "MATCH", strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefixes[0])+"*")
	}
	redials := c.redials
	for {
		page, err := redis.Values(c.do("SCAN", args...))
		if err != nil {
			return err
		}
		// After a reconnect the server may have restarted. The old cursor would then skip keys.
		if args[0] != "0" && c.redials != redials && c.server.runID == "" {
			return fmt.Errorf("%s has closed the connection, and without INFO a restart cannot be ruled out", c.name)
		}
		redials = c.redials
		var cursor string
		var keys [][]byte
		if _, err := redis.Scan(page, &cursor, &keys); err != nil {
			return c.failed(err)
		}
		if keys = slices.DeleteFunc(keys, func(key []byte) bool { return !hasPrefix(key, prefixes) }); len(keys) > 0 {
			if err := f(keys); err != nil {
				return err
			}
		}
		if args[0] = cursor; cursor == "0" {
			return nil
		}
	}
}

// command is a name and its arguments.
type command struct {
	name string
	args []any
}

func cmd(name string, args ...any) command { return command{name, args} }

// pipeline sends commands, and calls f with each reply as it arrives. An error reply is a redis.Error.
// After an error the connection is closed.
func (c *conn) pipeline(commands []command, f func(i int, reply any) error) (err error) {
	if len(commands) == 0 {
		return nil
	}
	if err := c.wake(); err != nil {
		return err
	}
	c.lastUsed = time.Now()
	sent := make(chan struct{})
	// Send from a goroutine, because a server may stop reading until its replies are read. It ends after the last command,
	// or with Close.
	go func() {
		defer close(sent)
		for _, x := range commands {
			_ = c.Send(x.name, x.args...) // a failure closes the connection, and Receive returns an error
		}
		_ = c.Flush()
	}()
	for i := 0; i < len(commands) && err == nil; i++ {
		var reply any
		if reply, err = c.Receive(); code(err) != "" {
			err = f(i, err)
		} else if err != nil {
			err = c.failed(err)
		} else {
			err = f(i, reply)
		}
	}
	if err != nil {
		_ = c.Close()
	}
	<-sent
	return err
}
