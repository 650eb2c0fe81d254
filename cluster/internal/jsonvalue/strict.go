package jsonvalue

import (
	"encoding/binary"
	"math/bits"
)

// strict steps through JSON and checks its syntax, which scanner does not. A method that returns
// false or nil has met invalid JSON, or more than maxDepth levels.
type strict struct {
	text  []byte
	at    int
	depth int
}

// maxDepth bounds the recursion. encoding/json reads what is nested deeper.
const maxDepth = 200

// peek moves past white space and returns the next byte, or 0 at the end.
func (s *strict) peek() byte {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c > ' ' || c != ' ' && c != '\n' && c != '\t' && c != '\r' {
			return c
		}
	}
	return 0
}

// take moves past c if that comes next.
func (s *strict) take(c byte) bool {
	if s.peek() != c {
		return false
	}
	s.at++
	return true
}

// word moves past w if that begins here.
func (s *strict) word(w string) bool {
	if rest := s.text[s.at:]; len(rest) < len(w) || string(rest[:len(w)]) != w {
		return false
	}
	s.at += len(w)
	return true
}

// list moves past an array or an object, and calls element to move past each of its parts.
func (s *strict) list(open, end byte, element func() bool) bool {
	if s.depth++; s.depth > maxDepth || !s.take(open) {
		return false
	}
	for first := true; !s.take(end); first = false {
		if !first && !s.take(',') || !element() {
			return false
		}
	}
	s.depth--
	return true
}

// str moves past a string and returns it with its quotes. It is plain if it is ASCII without escapes.
func (s *strict) str() (quoted []byte, plain bool) {
	if s.peek() != '"' {
		return nil, false
	}
	text, start := s.text, s.at
	plain = true
	for i := plainUntil(text, start+1); i < len(text); i = plainUntil(text, i+1) {
		switch c := text[i]; {
		case c == '"':
			s.at = i + 1
			return text[start:s.at], plain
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

// number moves past the number that begins here, and returns it.
func (s *strict) number() []byte {
	start := s.at
	s.word("-")
	if !s.word("0") && !s.digits() || s.word(".") && !s.digits() {
		return nil
	}
	if s.word("e") || s.word("E") {
		if _ = s.word("+") || s.word("-"); !s.digits() {
			return nil
		}
	}
	return s.text[start:s.at]
}

// digits moves past digits, and reports whether there were any.
func (s *strict) digits() bool {
	start := s.at
	for s.at < len(s.text) && s.text[s.at]-'0' <= 9 {
		s.at++
	}
	return s.at > start
}

// value moves past the next value, and returns it.
func (s *strict) value() []byte {
	var ok bool
	c := s.peek()
	start := s.at
	switch c {
	case '"':
		quoted, _ := s.str()
		return quoted
	case '[':
		ok = s.list('[', ']', func() bool { return s.value() != nil })
	case '{':
		ok = s.list('{', '}', func() bool {
			name, _ := s.str()
			return name != nil && s.take(':') && s.value() != nil
		})
	case 't', 'f', 'n':
		ok = s.word("null") || s.word("true") || s.word("false")
	default:
		return s.number()
	}
	if !ok {
		return nil
	}
	return s.text[start:s.at]
}
