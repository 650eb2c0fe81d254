package resp

import (
	"bytes"
	"encoding/hex"
	"strings"
)

const errQuotes = ProtocolError("unbalanced quotes in request")

// inline reads a command that is one line of words, as telnet sends it.
func (r *Reader) inline() ([][]byte, error) {
	b := r.buf[r.start:min(r.end, r.start+MaxLine)]
	fresh, _, whole := bytes.Cut(b[r.scanned:], []byte("\n"))
	switch r.scanned += len(fresh); {
	case bytes.IndexByte(fresh, 0) >= 0:
		return nil, ProtocolError("a zero byte in an inline request")
	case r.scanned == MaxLine:
		return nil, ProtocolError("too big inline request")
	case !whole:
		return nil, nil
	}
	line := b[:r.scanned]
	r.start, r.scanned = r.start+len(line)+1, 0
	return Words(line)
}

// Words splits an inline command at white space. Double quotes allow escapes such as \n and \x00,
// and single quotes only \'. It overwrites the line.
func Words(line []byte) (args [][]byte, err error) {
	for len(line) > 0 {
		if isSpace(line[0]) {
			line = line[1:]
			continue
		}
		word := line[:0]
		for len(line) > 0 && !isSpace(line[0]) {
			if c := line[0]; c != '"' && c != '\'' {
				word, line = append(word, c), line[1:]
			} else if word, line, err = quoted(word, line[1:], c); err != nil {
				return nil, err
			}
		}
		args = append(args, word[:len(word):len(word)])
	}
	return args, nil
}

// quoted appends the unescaped text before the closing quote to word, and returns the rest of the line. The closing quote
// must be followed by white space or the end of the line.
func quoted(word, line []byte, quote byte) (_, rest []byte, err error) {
	for len(line) > 0 {
		c, size := line[0], 1
		switch {
		case c == quote && len(line) > 1 && !isSpace(line[1]):
			return nil, nil, errQuotes
		case c == quote:
			return word, line[1:], nil
		case c == '\\' && len(line) > 1 && (quote == '"' || line[1] == quote):
			c, size = escaped(line)
		}
		word, line = append(word, c), line[size:]
	}
	return nil, nil, errQuotes
}

// escaped reads the escape sequence at the start of b.
func escaped(b []byte) (c byte, size int) {
	var one [1]byte
	if len(b) >= 4 && b[1] == 'x' {
		if _, err := hex.Decode(one[:], b[2:4]); err == nil {
			return one[0], 4
		}
	}
	if i := strings.IndexByte("nrtba", b[1]); i >= 0 {
		return "\n\r\t\b\a"[i], 2
	}
	return b[1], 2
}

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' }
