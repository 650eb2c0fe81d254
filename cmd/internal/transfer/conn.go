package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gomodule/redigo/redis"
)

// conn is a connection whose errors name their end, and have no key or password. One goroutine uses it at a time.
type conn struct {
	redis.Conn
	name string
	db   int
	stop func() bool
}

var errNoDatabase = errors.New("there is no such database")

// open connects to an end. The connection is closed when ctx ends.
func open(ctx context.Context, e End) (*conn, error) {
	c := &conn{name: e.Name}
	var err error
	if c.Conn, err = e.Dial(ctx); err != nil {
		return nil, c.failed(err)
	}
	c.stop = context.AfterFunc(ctx, func() { _ = c.Close() })
	if err = c.check(); err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// check refuses a server that has only a part of the keys, or none. A user may not be allowed to ask.
func (c *conn) check() error {
	info, err := redis.String(c.Do("INFO"))
	switch {
	case err != nil && (code(err) == "" || code(err) == "NOAUTH"):
		return c.failed(err)
	case strings.Contains(info, "cluster_enabled:1"):
		return fmt.Errorf("%s is a node of a Redis Cluster, which is not supported", c.name)
	case strings.Contains(info, "_mode:sentinel"):
		return fmt.Errorf("%s is a Sentinel: want the address of its primary", c.name)
	}
	return nil
}

func (c *conn) close() {
	c.stop()
	_ = c.Close() // all replies have come, or the copy has failed
}

// failed returns an error without what Redis quotes of a command.
func (c *conn) failed(err error) error {
	var reply redis.Error
	if errors.As(err, &reply) {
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
	reply, err := c.Do(name, args...)
	if err != nil {
		return nil, c.failed(err)
	}
	return reply, nil
}

// use selects a database. Some servers have no SELECT, so it sends none for the first one.
func (c *conn) use(db int) error {
	if db == c.db {
		return nil
	}
	switch _, err := c.Do("SELECT", db); {
	case code(err) != "" && strings.Contains(err.Error(), "out of range"):
		return fmt.Errorf("%s: %w: %d", c.name, errNoDatabase, db)
	case err != nil:
		return c.failed(err)
	}
	c.db = db
	return nil
}

// batchKeys is how many keys a page of SCAN is asked for.
const batchKeys = 1000

// scan calls f with the chosen keys, page by page. Redis may list a key twice.
func (c *conn) scan(prefixes []string, f func(keys [][]byte) error) error {
	args := []any{"0", "COUNT", batchKeys}
	if len(prefixes) == 1 {
		args = append(args, "MATCH", strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefixes[0])+"*")
	}
	for {
		page, err := redis.Values(c.do("SCAN", args...))
		if err != nil {
			return err
		}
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
	sent := make(chan struct{})
	go func() { // a server may stop reading until its replies are read; ends after the last command, or with Close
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
