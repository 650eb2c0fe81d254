// Package glob matches bytes against the patterns of Redis's KEYS and SCAN.
//
// A pattern has * for any bytes, ? for one byte, and classes such as [abc], [a-c] and [^a].
// A backslash makes the next byte literal. Every pattern is valid.
package glob

// Match reports whether the whole key matches the pattern. It allocates nothing, and takes at most
// len(pattern) steps for each byte of the key.
//
// As in Redis, the empty key matches only the empty pattern and "*".
func Match(pattern, key []byte) bool {
	if len(key) == 0 {
		return len(pattern) == 0 || string(pattern) == "*"
	}
	// After a mismatch, it is enough to backtrack to the last star, which can match whatever an earlier star could.
	afterStar, starEnd := -1, 0
	p := 0
	for k := 0; k < len(key); {
		if p < len(pattern) {
			if pattern[p] == '*' {
				p++
				afterStar, starEnd = p, k
				continue
			}
			if width, ok := matchByte(pattern[p:], key[k]); ok {
				p, k = p+width, k+1
				continue
			}
		}
		if afterStar < 0 {
			return false
		}
		starEnd++
		p, k = afterStar, starEnd
	}
	for p < len(pattern) && pattern[p] == '*' {
		p++
	}
	return p == len(pattern)
}

// matchByte compares c with the first element of the pattern, and returns that element's width.
func matchByte(pattern []byte, c byte) (width int, ok bool) {
	switch {
	case pattern[0] == '?':
		return 1, true
	case pattern[0] == '[':
		return matchClass(pattern, c)
	case pattern[0] == '\\' && len(pattern) > 1:
		return 2, pattern[1] == c
	}
	return 1, pattern[0] == c
}

// matchClass compares c with the class, such as [a-c], at the start of the pattern, and returns the class's width.
// A class without its ] extends to the end of the pattern.
func matchClass(pattern []byte, c byte) (width int, ok bool) {
	rest := pattern[1:]
	negated := len(rest) > 0 && rest[0] == '^'
	if negated {
		rest = rest[1:]
	}
	for len(rest) > 0 {
		switch {
		case rest[0] == '\\' && len(rest) > 1:
			ok, rest = ok || rest[1] == c, rest[2:]
		case rest[0] == ']':
			return len(pattern) - len(rest) + 1, ok != negated
		case len(rest) > 2 && rest[1] == '-':
			ok, rest = ok || min(rest[0], rest[2]) <= c && c <= max(rest[0], rest[2]), rest[3:]
		default:
			ok, rest = ok || rest[0] == c, rest[1:]
		}
	}
	return len(pattern), ok != negated
}

// Prefix returns the bytes that every matching key begins with.
func Prefix(pattern []byte) []byte {
	var prefix []byte
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '*' || c == '?' || c == '[':
			return prefix
		case c == '\\' && i+1 < len(pattern):
			i++
		}
		prefix = append(prefix, pattern[i])
	}
	return prefix
}
