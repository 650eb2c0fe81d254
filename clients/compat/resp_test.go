package compat

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// reply is a reply as it was sent. Client libraries hide differences, such as between a status and a string.
type reply struct {
	kind  byte   // the first byte, such as '+' or '$'
	text  string // the line or the string; "-1" for a null of RESP2
	null  bool
	items []reply
}

func (r reply) String() string {
	switch {
	case r.null:
		return string(r.kind) + r.text
	case r.kind == '$' || r.kind == '=':
		return string(r.kind) + strconv.Quote(r.text)
	case r.items != nil:
		return fmt.Sprintf("%c%v", r.kind, r.items)
	}
	return string(r.kind) + r.text
}

// conn is a connection without a client library.
type conn struct {
	net.Conn
	in *bufio.Reader
}

// dial logs in, and chooses version 2 or 3 of the protocol.
func dial(addr string, protocol int) (*conn, error) {
	socket, err := net.DialTimeout("tcp", addr, patience)
	if err != nil {
		return nil, err
	}
	c := &conn{socket, bufio.NewReader(socket)}
	r, err := c.send(hello(protocol))
	if err != nil || r[0].kind == '-' {
		_ = c.Close()
		return nil, fmt.Errorf("HELLO: %v, %v", r, err)
	}
	return c, nil
}

func hello(protocol int) command {
	return newCommand("HELLO", strconv.Itoa(protocol), "AUTH", "default", password)
}

// send sends the commands in one write, and then reads their replies.
func (c *conn) send(commands ...command) ([]reply, error) {
	var out []byte
	for _, command := range commands {
		out = fmt.Appendf(out, "*%d\r\n", len(command.args))
		for _, arg := range command.args {
			out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(arg), arg)
		}
	}
	if err := c.SetDeadline(time.Now().Add(patience)); err != nil {
		return nil, err
	}
	if _, err := c.Write(out); err != nil {
		return nil, err
	}
	return c.readMany(len(commands))
}

func (c *conn) readMany(n int) (replies []reply, err error) {
	replies = make([]reply, n)
	for i := range replies {
		if replies[i], err = c.read(); err != nil {
			return nil, err
		}
	}
	return replies, nil
}

func (c *conn) read() (reply, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return reply{}, err
	}
	line, ok := strings.CutSuffix(line, "\r\n")
	if !ok || line == "" {
		return reply{}, fmt.Errorf("a malformed line: %q", line)
	}
	r := reply{kind: line[0], text: line[1:]}
	if !strings.Contains("$=*~%>", line[:1]) {
		return r, nil
	}
	n, err := strconv.Atoi(r.text)
	switch {
	case err != nil || n < 0:
		r.null = true
	case r.kind == '$' || r.kind == '=':
		b := make([]byte, n+2)
		if _, err = io.ReadFull(c.in, b); err == nil && string(b[n:]) != "\r\n" {
			err = fmt.Errorf("a string of %d bytes ends with %q", n, b[n:])
		}
		r.text = string(b[:n])
	case r.kind == '%':
		r.items, err = c.readMany(2 * n)
	default:
		r.items, err = c.readMany(n)
	}
	return r, err
}
