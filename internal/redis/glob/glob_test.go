package glob

import (
	"bytes"
	"strings"
	"testing"
)

var cases = []struct {
	pattern, key string
	want         bool
}{
	{"", "", true},
	{"", "a", false},
	{"*", "", true},
	{"**", "", false},
	{"a**", "a", true},
	{"a*b*c", "abbbcbc", true},
	{"a*b", "abc", false},
	{"?", "é", false},
	{"??", "é", true},
	{"*\xff", "a\xff", true},
	{"[a-c]", "b", true},
	{"[c-a]", "b", true},
	{"[^a-c]", "b", false},
	{"[^a]", "^", true},
	{"[]a", "a", false},
	{"[^]", "a", true},
	{`[\]]`, "]", true},
	{"[ab", "b", true},
	{"[a-]", "^", true},
	{"[*]", "a", false},
	{`\*`, "*", true},
	{`\*`, "a", false},
	{`a\`, `a\`, true},
	{"A", "a", false},
}

func TestMatch(t *testing.T) {
	for _, c := range cases {
		if got := Match([]byte(c.pattern), []byte(c.key)); got != c.want {
			t.Errorf("Match(%q, %q) = %v", c.pattern, c.key, got)
		}
	}
}

// A matcher that tried every split of the key would never end.
func TestManyStarsEnd(t *testing.T) {
	if Match([]byte(strings.Repeat("a*", 500)+"b"), bytes.Repeat([]byte("a"), 10_000)) {
		t.Error("matched without a b")
	}
}

func TestPrefix(t *testing.T) {
	for pattern, want := range map[string]string{"a:*": "a:", "ab?c": "ab", "a[b]": "a", `a\*b*`: "a*b", `a\`: `a\`, "*a": ""} {
		if got := Prefix([]byte(pattern)); string(got) != want {
			t.Errorf("Prefix(%q) = %q, want %q", pattern, got, want)
		}
	}
}

// reference tries every length for each star.
func reference(pattern, key []byte) bool {
	if len(pattern) == 0 {
		return len(key) == 0
	}
	if pattern[0] == '*' {
		return reference(pattern[1:], key) || len(key) > 0 && reference(pattern, key[1:])
	}
	if len(key) == 0 {
		return false
	}
	width, ok := matchByte(pattern, key[0])
	return ok && reference(pattern[width:], key[1:])
}

func FuzzMatch(f *testing.F) {
	for _, c := range cases {
		f.Add([]byte(c.pattern), []byte(c.key))
	}
	f.Fuzz(func(t *testing.T, pattern, key []byte) {
		got := Match(pattern, key)
		if got && !bytes.HasPrefix(key, Prefix(pattern)) {
			t.Errorf("%q matches %q without the prefix %q", pattern, key, Prefix(pattern))
		}
		if len(key) > 0 && len(key) <= 16 && bytes.Count(pattern, []byte("*")) <= 6 && got != reference(pattern, key) {
			t.Errorf("Match(%q, %q) = %v", pattern, key, got)
		}
	})
}
