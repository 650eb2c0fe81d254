package jsonvalue

import (
	"bytes"
	"iter"
)

// scanner steps through JSON without decoding it. The Decoder of encoding/json would take several
// times as long as decoding the value. With invalid JSON the results mean nothing, but every
// method still ends.
type scanner struct {
	text []byte
	at   int
}

// peek moves to the next value, name or closing bracket, and returns its first byte, or 0 at the end.
func (s *scanner) peek() byte {
	for ; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c > ' ' && c != ',' && c != ':' {
			return c
		}
	}
	return 0
}

// more reports whether the array or object has another element. If not, it moves past its end.
func (s *scanner) more() bool {
	if c := s.peek(); c != ']' && c != '}' && c != 0 {
		return true
	}
	s.at++
	return false
}

// str moves past the string that begins here, and returns it with its quotes.
func (s *scanner) str() []byte {
	start := s.at
	for s.at++; ; {
		i := bytes.IndexByte(s.text[s.at:], '"')
		if i < 0 {
			s.at = len(s.text)
			return nil
		}
		s.at += i + 1
		slashes := 0
		for s.text[s.at-2-slashes] == '\\' && s.at-2-slashes > start {
			slashes++
		}
		if slashes%2 == 0 {
			return s.text[start:s.at]
		}
	}
}

// word moves past the number, true, false or null that begins here.
func (s *scanner) word() {
	for s.at++; s.at < len(s.text); s.at++ {
		if c := s.text[s.at]; c <= ' ' || c == ',' || c == ']' || c == '}' {
			return
		}
	}
}

// skip moves past the next value.
func (s *scanner) skip() {
	for depth := 0; ; {
		switch s.peek() {
		case 0:
			return
		case '"':
			s.str()
		case '[', '{':
			s.at++
			depth++
		case ']', '}':
			s.at++
			depth--
		default:
			s.word()
		}
		if depth <= 0 {
			return
		}
	}
}

// longNumbersIn yields the start and the end of each number that may be too much for a float64.
func longNumbersIn(text []byte) iter.Seq2[int, int] {
	return func(yield func(start, end int) bool) {
		s := scanner{text: text}
		for c := s.peek(); c != 0; c = s.peek() {
			switch start := s.at; {
			case c == '"':
				s.str()
			case c == '-' || '0' <= c && c <= '9':
				s.word()
				if (s.at-start > safeDigits || bytes.ContainsAny(text[start:s.at], "eE")) && !yield(start, s.at) {
					return
				}
			default:
				s.at++
			}
		}
	}
}
