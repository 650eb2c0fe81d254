package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/config/typed"
)

// If a closing quote is missing in a file of variables, systemd gives that variable the following lines, and these may
// have the secret. Names, paths and addresses reach the log in many places. So such a value is refused before the start.

const (
	errOtherSetting DiscreetError = "the value contains another setting: a closing quote or a line end is probably missing"
	errSeveralLines DiscreetError = "the value has several lines: want one; a closing quote is probably missing"
	errNoList       DiscreetError = "a later line has a comment or an assignment: want only the list; a closing quote is probably missing"
	errLaterPattern DiscreetError = "a pattern is wrong, or a closing quote is missing: to see which pattern, write all in one line, separated by semicolons"
)

const lineEnds = "\r\n"

var (
	otherSetting = regexp.MustCompile(Prefix + `\w+[ \t]*=`)
	// TrailingComment matches a comment behind a value. Behind a closing quote, systemd drops the blank before the #.
	TrailingComment = regexp.MustCompile(`[ \t]#|#[ \t]`)
	urlUser         = regexp.MustCompile(`(://|:).*@`)
	urlQuery        = regexp.MustCompile(`(\?)[\w.-]+=.*|(?i)([,;] ?password=).*`)
)

// cutLine returns the first line of a value, and the rest without blanks and quotes around it.
func cutLine(value string) (first, later string) {
	end := strings.IndexAny(value, lineEnds)
	if end < 0 {
		return value, ""
	}
	later = strings.TrimFunc(value[end:], func(r rune) bool { return typed.Blank(r) || r == '"' || r == '\'' })
	return value[:end], later
}

// FirstLine returns all that a message may show of a value.
func FirstLine(value string) string {
	first, _ := cutLine(value)
	return WithoutPassword(first)
}

// WithoutPassword hides the parts of a URL that may have a password, even if the URL is malformed.
func WithoutPassword(text string) string {
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(text, "$1…@"), "$1$2…")
}

func hasLaterLines(value string) bool {
	_, later := cutLine(value)
	return later != ""
}

// CheckLines returns an error if the value of a flag or its variable has run on into the following lines.
func CheckLines(flag, value string) error {
	if otherSetting.MatchString(value) {
		return errOtherSetting
	}
	_, later := cutLine(value)
	if later == "" || flag == PatternFlag { // a pattern may have any character
		return nil
	}
	parts := []string{typed.Trim(value)}
	switch flag {
	case "join":
		parts = typed.List(value)
	case "zone":
		parts = strings.Split(typed.Trim(value), ",")
	}
	if slices.ContainsFunc(parts, func(part string) bool { return hasLaterLines(typed.Trim(part)) }) {
		return errSeveralLines
	}
	if strings.ContainsAny(later, "#=") {
		return errNoList
	}
	return nil
}

// CheckSecretVariables returns an error if one of the variables has run on into other settings, which the node would then lack.
func CheckSecretVariables(env func(string) string, names ...string) error {
	for _, name := range names {
		if otherSetting.MatchString(env(name)) {
			return fmt.Errorf("%s: %w", name, errOtherSetting)
		}
	}
	return nil
}
