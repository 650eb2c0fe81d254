// Package words writes numbers, times and names for an operator.
package words

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Number writes an integer with commas between thousands.
func Number(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Plural writes a number with its noun.
func Plural[N int | uint64 | float64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Number(int(n)) + " " + noun
}

// Few formats up to three names as an English list, and counts the rest, as in "a, b, c and 2 more".
func Few(names []string) string {
	const most = 3
	if len(names) <= most {
		return All(names)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}

// All formats names as an English list, as in "a, b and c".
func All(names []string) string {
	last := len(names) - 1
	if last <= 0 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// Name returns a cache's name for display. It quotes a name that has control characters, or blanks at either end.
// Different names give different results.
func Name(cache string) string {
	if Printable(cache) != cache || strings.TrimSpace(cache) != cache || strings.HasPrefix(cache, `"`) {
		return strconv.Quote(cache)
	}
	return cache
}

// Ago says how long ago something was. A time of day would be in the server's zone, not in the reader's.
func Ago(d time.Duration) string {
	switch {
	case d < 2*time.Minute:
		return fmt.Sprintf("%d s ago", max(d, 0)/time.Second)
	case d < 2*time.Hour:
		return fmt.Sprintf("%d min ago", d/time.Minute)
	}
	return fmt.Sprintf("%d h ago", d/time.Hour)
}

// Share writes a part of a whole for the start of a sentence, such as "About a third".
func Share(part float64) string {
	if part >= 1 {
		return "All"
	}
	for name, value := range map[string]float64{"a quarter": 0.25, "a third": 1.0 / 3, "half": 0.5, "two thirds": 2.0 / 3} {
		if math.Abs(part-value) < 0.04 {
			return "About " + name
		}
	}
	return fmt.Sprintf("About %.0f %%", max(100*part, 1))
}

// Printable escapes what a terminal or a browser would act on, such as a change of direction, and bytes that are not UTF-8.
// It leaves its own results as they are.
func Printable(text string) string {
	if utf8.ValidString(text) && !strings.ContainsFunc(text, isControl) {
		return text
	}
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		char := text[:size]
		if isControl(r) || !utf8.ValidString(char) {
			char = strings.Trim(strconv.QuoteToASCII(char), `"`)
		}
		b.WriteString(char)
		text = text[size:]
	}
	return b.String()
}

// isControl reports whether Printable must escape r. It exempts the joiners and tag characters that Persian, emoji and flags
// need. The dashboard's dom.js has the same rule.
func isControl(r rune) bool {
	isSpelling := r == '\u200c' || r == '\u200d' || 0xe0020 <= r && r <= 0xe007f
	return !isSpelling && unicode.In(r, unicode.Cc, unicode.Cf, unicode.Zl, unicode.Zp)
}
