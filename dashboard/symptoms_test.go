package dashboard

import (
	"strings"
	"testing"
)

// listed returns the text and advice of the trouble with a title, or "".
func (s *state) listed(title string) string {
	for _, v := range append([]verdict{s.Headline}, s.Troubles...) {
		if v.Title == title {
			return v.Text + " " + v.Advice
		}
	}
	return ""
}

func expectTrouble(t testing.TB, d *dashboard, title string, parts ...string) *state {
	t.Helper()
	s := await(t, d, title, func(s *state) bool { return s.listed(title) != "" })
	for _, part := range parts {
		if !strings.Contains(s.listed(title), part) {
			t.Errorf("%s: %q lacks %q", title, s.listed(title), part)
		}
	}
	return s
}
