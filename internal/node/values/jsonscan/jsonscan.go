// Package jsonscan steps through JSON and checks its syntax, several times as fast as encoding/json.
// It accepts only text that encoding/json accepts, but not all of it. So callers pass rejected text to encoding/json.
package jsonscan

import (
	"encoding/binary"
	"math/bits"
)

// Scanner is a position in JSON. A method that returns false or nil has met invalid JSON, or more
// than maxDepth levels.
type Scanner struct {
	Text  []byte
	At    int
	Valid bool // encoding/json has already accepted Text, so maxDepth does not apply
	depth int
}

// maxDepth limits the nesting that a Scanner accepts, and so its recursion. Callers leave deeper JSON to encoding/json.
const maxDepth = 200

// Peek moves past white space and returns the next byte, or 0 at the end.
func (s *Scanner) Peek() byte {
	for ; s.At < len(s.Text); s.At++ {
		if c := s.Text[s.At]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// AtEnd reports whether only white space is left.
func (s *Scanner) AtEnd() bool { return s.Peek() == 0 && s.At == len(s.Text) }

// Take skips white space, consumes the byte c if it comes next, and reports whether it did.
func (s *Scanner) Take(c byte) bool {
	if s.Peek() != c {
		return false
	}
	s.At++
	return true
}

// Word consumes w if the text continues with it, and reports whether it did. It skips no white space.
func (s *Scanner) Word(w string) bool {
	if rest := s.Text[s.At:]; len(rest) < len(w) || string(rest[:len(w)]) != w {
		return false
	}
	s.At += len(w)
	return true
}

// List consumes an array or an object, delimited by open and end. It calls element to consume each element or member.
func (s *Scanner) List(open, end byte, element func() bool) bool {
	if s.depth++; s.depth > maxDepth && !s.Valid || !s.Take(open) {
		return false
	}
	for first := true; !s.Take(end); first = false {
		if !first && !s.Take(',') || !element() {
			return false
		}
	}
	s.depth--
	return true
}

// Str consumes a string and returns it with its quotes. plain is true if the string is ASCII without escapes.
func (s *Scanner) Str() (quoted []byte, plain bool) {
	if s.Peek() != '"' {
		return nil, false
	}
	text, start := s.Text, s.At
	plain = true
	for i := plainUntil(text, start+1); i < len(text); i = plainUntil(text, i+1) {
		switch c := text[i]; {
		case c == '"':
			s.At = i + 1
			return text[start:s.At], plain
		case c < ' ':
			return nil, false
		case c == '\\':
			if i++; !validEscape(text[i:]) {
				return nil, false
			}
		}
		plain = false
	}
	return nil, false
}

// plainUntil returns the index of the first quote, backslash, control character or non-ASCII byte from
// i on, or the length of text. It looks at eight bytes at a time.
func plainUntil(text []byte, i int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; i+8 <= len(text); i += 8 {
		// A byte that is less than what is subtracted sets its high bit. Its borrow affects only later bytes.
		w := binary.LittleEndian.Uint64(text[i:])
		if found := (w | (w - ones*' ') | (w ^ ones*'"' - ones) | (w ^ ones*'\\' - ones)) & highs; found != 0 {
			return i + bits.TrailingZeros64(found)/8
		}
	}
	for i < len(text) && ' ' <= text[i] && text[i] < 0x80 && text[i] != '"' && text[i] != '\\' {
		i++
	}
	return i
}

// validEscape reports whether text may follow a backslash.
func validEscape(text []byte) bool {
	if len(text) == 0 {
		return false
	}
	switch text[0] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return true
	case 'u':
		return len(text) > 4 && isHex(text[1]) && isHex(text[2]) && isHex(text[3]) && isHex(text[4])
	}
	return false
}

func isHex(c byte) bool { return '0' <= c && c <= '9' || 'a' <= c && c <= 'f' || 'A' <= c && c <= 'F' }

// Number moves past the number that begins here, and returns it.
func (s *Scanner) Number() []byte {
	start := s.At
	s.Word("-")
	if !s.Word("0") && !s.digits() || s.Word(".") && !s.digits() {
		return nil
	}
	if s.Word("e") || s.Word("E") {
		if _ = s.Word("+") || s.Word("-"); !s.digits() {
			return nil
		}
	}
	return s.Text[start:s.At]
}

// digits moves past digits, and reports whether there were any.
func (s *Scanner) digits() bool {
	start := s.At
	for s.At < len(s.Text) && s.Text[s.At]-'0' <= 9 {
		s.At++
	}
	return s.At > start
}

// Value moves past the next value, and returns it.
func (s *Scanner) Value() []byte {
	var ok bool
	c := s.Peek()
	start := s.At
	switch c {
	case '"':
		quoted, _ := s.Str()
		return quoted
	case '[':
		ok = s.List('[', ']', func() bool { return s.Value() != nil })
	case '{':
		ok = s.List('{', '}', func() bool {
			name, _ := s.Str()
			return name != nil && s.Take(':') && s.Value() != nil
		})
	case 't', 'f', 'n':
		ok = s.Word("null") || s.Word("true") || s.Word("false")
	default:
		return s.Number()
	}
	if !ok {
		return nil
	}
	return s.Text[start:s.At]
}
