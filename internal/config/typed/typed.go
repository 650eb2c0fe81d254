// Package typed cleans up settings as people type them. It removes what editors, shells and environment files add, and
// parses sizes and durations.
package typed

import (
	"strings"
	"unicode"

	encodings "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewDecoder returns a decoder to UTF-8 that follows a byte order mark, and removes it. Windows PowerShell writes
// UTF-16 with such a mark. Any other bytes stay as they are.
func NewDecoder() transform.Transformer { return encodings.BOMOverride(transform.Nop) }

// Decode returns the text of a file as UTF-8. It returns UTF-16 text with an odd length unchanged, so that U+FFFD does not
// silently become a part of a secret.
func Decode(text string) string {
	decoded, _, err := transform.String(NewDecoder(), text)
	if err != nil || len(text)%2 == 1 && strings.HasSuffix(decoded, "\uFFFD") {
		return text
	}
	return decoded
}

// Blank reports whether a character cannot be seen: white space, a byte order mark, a zero-width
// space, or the end-of-file mark of DOS.
func Blank(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) || r == '\x1a' }

// quotePairs are the opening quotes, each with its closing one.
var quotePairs = [][2]string{{`"`, `"`}, {"'", "'"}, {"“", "”"}, {"‘", "’"}}

// Trim removes blanks around a value, and a pair of quotes. Docker's --env-file keeps both.
func Trim(value string) string {
	value = strings.TrimFunc(value, Blank)
	for _, quotes := range quotePairs {
		rest, opens := strings.CutPrefix(value, quotes[0])
		if inner, closes := strings.CutSuffix(rest, quotes[1]); opens && closes {
			return strings.TrimFunc(inner, Blank)
		}
	}
	return value
}

// OpensQuote reports whether a value begins with a quote that it never closes.
func OpensQuote(value string) bool {
	value = strings.TrimFunc(value, Blank)
	for _, quotes := range quotePairs {
		if rest, opens := strings.CutPrefix(value, quotes[0]); opens {
			return !strings.Contains(rest, quotes[1])
		}
	}
	return false
}

// HasLoneQuote reports whether a value begins or ends with a quote that has no partner.
func HasLoneQuote(value string) bool {
	value = strings.TrimFunc(value, Blank)
	for _, quotes := range quotePairs {
		if rest, closes := strings.CutSuffix(value, quotes[1]); closes && !strings.Contains(rest, quotes[0]) {
			return true
		}
	}
	return OpensQuote(value)
}

// List splits a list at blanks, commas and semicolons. It ignores quotes and empty entries.
func List(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return Blank(r) || strings.ContainsRune(`,;"'“”‘’`, r) })
}
