package settings

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/config/typed"
)

// If a closing quote is missing in an environment file, systemd appends the following lines to that variable, and they may
// contain the secret. Names, paths and addresses are logged in many places, so such a value is refused before the start.

const (
	errOtherSetting DiscreetError = "the value contains another setting: a closing quote or a line end is probably missing"
	errSeveralLines DiscreetError = "the value has several lines: want one; a closing quote is probably missing"
	errNoList       DiscreetError = "a later line has a comment or an assignment: want only the list; a closing quote is probably missing"
	errLaterPattern DiscreetError = "a pattern is wrong, or a closing quote is missing: to see which pattern, write all in one line, separated by semicolons"
)

const lineEnds = "\r\n"

var (
	otherSetting = regexp.MustCompile(Prefix + `\w+[ \t]*=`)
	// TrailingComment matches a comment after a value. It also matches a # with a blank only after it, because systemd
	// drops the blank between a closing quote and the #.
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

// FirstLine returns the part of a value that is safe to show in a message: its first line, without any URL password.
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

// CheckLines returns an error if the value of a flag or its variable seems to have swallowed the following lines of an
// environment file, as after a missing closing quote.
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

// CheckSecretVariables returns an error if one of the named variables contains another setting, as after a missing closing
// quote. The node would otherwise run without that setting.
func CheckSecretVariables(env func(string) string, names ...string) error {
	for _, name := range names {
		if otherSetting.MatchString(env(name)) {
			return fmt.Errorf("%s: %w", name, errOtherSetting)
		}
	}
	return nil
}
