package script

import (
	"fmt"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

const (
	maxCaptures     = 32
	maxPatternDepth = 200

	noMatch = -1
	// capture.end is stillOpen before the capture's closing parenthesis, and position for a position capture, "()".
	stillOpen, position = -1, -2
)

// matcher matches Lua's patterns by backtracking, and charges its work to the script's budget. gopher-lua's own matcher
// cannot be interrupted.
type matcher struct {
	L        *lua.LState
	budget   *budget
	subject  string
	captures []capture
	depth    int
	work     int // comparisons that have not been charged to the budget yet
}

type capture struct{ start, end int }

// comparisonsPerStep is how many pattern comparisons count as one step of a script's budget. That many take about as long
// as a Lua instruction.
const comparisonsPerStep = 4

func (x *matcher) pay(comparisons int) {
	x.work += comparisons
	x.budget.spend(x.work / comparisonsPerStep)
	x.work %= comparisonsPerStep
}

// matchAt returns where a match that begins at start ends, or noMatch.
func (x *matcher) matchAt(start int, pattern string) int {
	x.captures, x.depth = x.captures[:0], 0
	return x.match(start, pattern)
}

func (x *matcher) match(at int, pattern string) int {
	if x.depth++; x.depth > maxPatternDepth {
		x.budget.stop(fmt.Sprintf("the script exceeded its budget of %d repetitions in one pattern", maxPatternDepth))
	}
	x.pay(1)
	for at != noMatch && pattern != "" {
		at, pattern = x.step(at, pattern)
	}
	x.depth--
	return at
}

// step matches the first item of a pattern at an offset, and returns the new offset and the rest of the pattern. An item
// that may need backtracking, such as a repetition or a capture, matches the whole rest of the pattern itself.
func (x *matcher) step(at int, pattern string) (int, string) {
	x.pay(1)
	switch {
	case pattern[0] == '(':
		return x.open(at, pattern[1:]), ""
	case pattern[0] == ')':
		return x.close(at, pattern[1:]), ""
	case pattern == "$":
		return when(at == len(x.subject), at), ""
	case strings.HasPrefix(pattern, "%b"):
		if len(pattern) < 4 {
			x.L.RaiseError("unbalanced pattern")
		}
		return x.balanced(at, pattern[2], pattern[3]), pattern[4:]
	case strings.HasPrefix(pattern, "%f"):
		if !strings.HasPrefix(pattern, "%f[") {
			x.L.RaiseError("missing '[' after '%s' in pattern", "%f")
		}
		class, rest := x.cutClass(pattern[2:])
		return when(!inClass(class, x.byteOrZero(at-1)) && inClass(class, x.byteOrZero(at)), at), rest
	case len(pattern) > 1 && pattern[0] == '%' && isDigit(pattern[1]):
		earlier := x.captured(int(pattern[1]) - '1')
		x.budget.read(len(earlier))
		return when(strings.HasPrefix(x.subject[at:], earlier), at+len(earlier)), pattern[2:]
	}
	class, rest := x.cutClass(pattern)
	if rest != "" && strings.IndexByte("?*+-", rest[0]) >= 0 {
		return x.repeat(at, class, rest[0], rest[1:]), ""
	}
	return when(x.accepts(class, at), at+1), rest
}

func when(matches bool, end int) int {
	if matches {
		return end
	}
	return noMatch
}

func (x *matcher) repeat(at int, class string, how byte, rest string) int {
	if how == '-' {
		for ; ; at++ {
			if end := x.match(at, rest); end != noMatch || !x.accepts(class, at) {
				return end
			}
		}
	}
	longest := at
	for (how != '?' || longest == at) && x.accepts(class, longest) {
		longest++
	}
	if how == '+' {
		at++
	}
	for ; longest >= at; longest-- {
		if end := x.match(longest, rest); end != noMatch {
			return end
		}
	}
	return noMatch
}

func (x *matcher) open(at int, rest string) int {
	if len(x.captures) == maxCaptures {
		x.L.RaiseError("too many captures")
	}
	c := capture{at, stillOpen}
	if strings.HasPrefix(rest, ")") {
		c.end, rest = position, rest[1:]
	}
	x.captures = append(x.captures, c)
	end := x.match(at, rest)
	if end == noMatch {
		x.captures = x.captures[:len(x.captures)-1]
	}
	return end
}

func (x *matcher) close(at int, rest string) int {
	for i := len(x.captures) - 1; i >= 0; i-- {
		if x.captures[i].end == stillOpen {
			x.captures[i].end = at
			end := x.match(at, rest)
			if end == noMatch {
				x.captures[i].end = stillOpen
			}
			return end
		}
	}
	x.L.RaiseError("invalid pattern capture")
	return noMatch
}

func (x *matcher) captured(i int) string {
	if i < 0 || i >= len(x.captures) || x.captures[i].end < 0 {
		x.L.RaiseError("invalid capture index")
	}
	return x.subject[x.captures[i].start:x.captures[i].end]
}

func (x *matcher) balanced(at int, opening, closing byte) int {
	if at == len(x.subject) || x.subject[at] != opening {
		return noMatch
	}
	for i, depth := at+1, 1; i < len(x.subject); i++ {
		x.pay(1)
		switch x.subject[i] {
		case closing:
			if depth--; depth == 0 {
				return i + 1
			}
		case opening:
			depth++
		}
	}
	return noMatch
}

func (x *matcher) byteOrZero(at int) byte {
	if at < 0 || at >= len(x.subject) {
		return 0
	}
	return x.subject[at]
}

func (x *matcher) accepts(class string, at int) bool {
	x.pay(1 + len(class)/8)
	return at < len(x.subject) && inClass(class, x.subject[at])
}

// cutClass splits off the pattern's first single-byte class, such as a, ., %a or [a-z].
func (x *matcher) cutClass(pattern string) (class, rest string) {
	end := 1
	switch pattern[0] {
	case '%':
		if end++; len(pattern) < end {
			x.L.RaiseError("malformed pattern (ends with '%s')", "%")
		}
	case '[':
		if strings.HasPrefix(pattern, "[^") {
			end++
		}
		// The first byte of a set may be a ].
		for first := end; end < len(pattern) && (end == first || pattern[end] != ']'); end++ {
			if pattern[end] == '%' {
				end++
			}
		}
		x.pay(end / 8)
		if end++; len(pattern) < end {
			x.L.RaiseError("malformed pattern (missing ']')")
		}
	}
	return pattern[:end], pattern[end:]
}

func inClass(class string, c byte) bool {
	switch class[0] {
	case '.':
		return true
	case '%':
		return inNamedClass(class[1], c)
	case '[':
		set, negated := strings.CutPrefix(class[1:len(class)-1], "^")
		return inSet(set, c) != negated
	}
	return class[0] == c
}

func inSet(set string, c byte) (found bool) {
	for set != "" && !found {
		switch {
		case set[0] == '%' && len(set) > 1:
			found, set = inNamedClass(set[1], c), set[2:]
		case len(set) > 2 && set[1] == '-':
			found, set = set[0] <= c && c <= set[2], set[3:]
		default:
			found, set = set[0] == c, set[1:]
		}
	}
	return found
}

func isDigit(c byte) bool  { return c-'0' < 10 }
func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }

// inNamedClass reports whether c is in the class that a percent sign and name denote, such as %a or %d. An upper-case
// name negates the class, and a name that is no class matches itself.
func inNamedClass(name, c byte) bool {
	var in bool
	switch name | 0x20 {
	case 'a':
		in = isLetter(c)
	case 'c':
		in = c < ' ' || c == 0x7f
	case 'd':
		in = isDigit(c)
	case 'l':
		in = c-'a' < 26
	case 'p':
		in = c > ' ' && c < 0x7f && !isLetter(c) && !isDigit(c)
	case 's':
		in = strings.IndexByte(spaces, c) >= 0
	case 'u':
		in = c-'A' < 26
	case 'w':
		in = isLetter(c) || isDigit(c)
	case 'x':
		in = isDigit(c) || (c|0x20)-'a' < 6
	case 'z':
		in = c == 0
	default:
		return name == c
	}
	return in == (name >= 'a')
}
