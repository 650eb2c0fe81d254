package typed

import (
	"slices"
	"strings"
	"testing"
)

func TestDecode(t *testing.T) {
	for _, text := range []string{"a€", "\uFEFFa€", "\xff\xfea\x00\xac\x20", "\xfe\xff\x00a\x20\xac"} {
		if got := Decode(text); got != "a€" {
			t.Errorf("%q: %q", text, got)
		}
	}
	long := strings.Repeat("\x80a", 1000)
	for _, text := range []string{"", "a", "\xff", "\xff\xfea", "\xfe\xff\x00a\n", "caf\xe9", "a\uFFFD", "ab\uFFFD", "a\uFEFF", long} {
		if got := Decode(text); got != text {
			t.Errorf("%q has changed to %q", text, got)
		}
	}
	if got := Decode("\uFEFF" + long); got != long {
		t.Errorf("bytes after a byte order mark have changed to %q", got)
	}
}

func TestTrim(t *testing.T) {
	for value, want := range map[string]string{
		" a b\r\n": "a b", "\uFEFFa\u00a0\u200b": "a", "\" a \"\r": "a", "'a'": "a", "“a”": "a", `""`: "",
		`"`: `"`, `"a`: `"a`, `"a'`: `"a'`, `a"b"`: `a"b"`,
	} {
		if got := Trim(value); got != want {
			t.Errorf("%q: %q, want %q", value, got, want)
		}
	}
}

func TestList(t *testing.T) {
	if got := List("\"a, b:1\",,;'[::1]:2'\r\n\tc,"); !slices.Equal(got, []string{"a", "b:1", "[::1]:2", "c"}) {
		t.Errorf("%q", got)
	}
}
