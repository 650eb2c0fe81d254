// Package typed removes what editors, shells and files of variables add to a setting, and reads its unit.
package typed

import (
	"strings"
	"unicode"
	"unicode/utf16"
)

// Decode returns the text of a file as UTF-8, without a byte order mark. Windows PowerShell writes
// UTF-16 with such a mark.
func Decode(text string) string {
	low := 0 // which of two bytes is the lower one
	switch {
	case len(text)%2 == 0 && strings.HasPrefix(text, "\xff\xfe"):
	case len(text)%2 == 0 && strings.HasPrefix(text, "\xfe\xff"):
		low = 1
	default:
		return strings.TrimPrefix(text, "\uFEFF")
	}
	var units []uint16
	for i := 2; i < len(text); i += 2 {
		units = append(units, uint16(text[i+low])|uint16(text[i+1-low])<<8)
	}
	return string(utf16.Decode(units))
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
