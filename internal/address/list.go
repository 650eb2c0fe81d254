package address

import (
	"strings"
	"unicode"
)

// Split returns the entries of a list, each by itself. It splits at commas and white space, and
// drops empty entries.
func Split(list []string) []string {
	return strings.FieldsFunc(strings.Join(list, ","), func(r rune) bool { return r == ',' || unicode.IsSpace(r) })
}
