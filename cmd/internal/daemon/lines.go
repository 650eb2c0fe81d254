package daemon

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/internal/typed"
)

// If a closing quote is missing in a file of variables, systemd gives that variable the following lines, and these may
// have the secret. Names, paths and addresses reach the log in many places. So such a value is refused before the start.

const (
	errOtherSetting discreetError = "the value contains another setting: a closing quote or a line end is probably missing"
	errSeveralLines discreetError = "the value has several lines: want one; a closing quote is probably missing"
	errNoList       discreetError = "a later line has a comment or an assignment: want only the list; a closing quote is probably missing"
	errLaterPattern discreetError = "a pattern is wrong, or a closing quote is missing: to see which pattern, write all in one line, separated by semicolons"
)

const lineEnds = "\r\n"

var (
	otherSetting = regexp.MustCompile(variablePrefix + `\w+[ \t]*=`)
	// trailingComment matches a comment behind a value. Behind a closing quote, systemd drops the blank before the #.
	trailingComment = regexp.MustCompile(`[ \t]#|#[ \t]`)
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

// firstLine returns all that a message may show of a value.
func firstLine(value string) string {
	first, _ := cutLine(value)
	return withoutPassword(first)
}

// withoutPassword hides the parts of a URL that may have a password, even if the URL is malformed.
func withoutPassword(text string) string {
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(text, "$1…@"), "$1$2…")
}

func hasLaterLines(value string) bool {
	_, later := cutLine(value)
	return later != ""
}

// checkLines returns an error if the value of a flag or its variable has run on into the following lines.
func checkLines(flag, value string) error {
	if otherSetting.MatchString(value) {
		return errOtherSetting
	}
	_, later := cutLine(value)
	if later == "" || flag == patternFlag { // a pattern may have any character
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

// take sets an option. from is the flag or the variable. Only a repeated flag has several values.
func (o option) take(from string, values ...string) error {
	err := o.set(strings.Join(values, "\n"))
	if errors.As(err, new(discreetError)) {
		return fmt.Errorf("%s: %w", from, err)
	}
	var shown []string
	for _, value := range values {
		if err := checkLines(o.flag, value); err != nil {
			return fmt.Errorf("%s: %w", from, err)
		}
		if err != nil && o.flag == patternFlag && hasLaterLines(value) { // err quotes the pattern
			return fmt.Errorf("%s: %w", from, errLaterPattern)
		}
		if err != nil && o.flag == patternFlag && strings.Contains(value, "://") && withoutPassword(value) != value {
			return fmt.Errorf("%s: want PREFIX*=CACHE, and no URL", from)
		}
		shown = append(shown, firstLine(value))
	}
	if err == nil {
		return nil
	}
	if slices.ContainsFunc(shown, trailingComment.MatchString) {
		err = fmt.Errorf("%w; a comment needs a line of its own", err)
	}
	return fmt.Errorf("%s %q: %w", from, strings.Join(shown, ";"), err)
}

// secretVariables returns the variables that have no flag, because other users can see a command line.
func (prog Program) secretVariables() []string {
	if prog == Peercache {
		return []string{secretVariable, tokenVariable, passwordVariable}
	}
	return []string{secretVariable, tokenVariable}
}

// checkSecretVariables returns an error if one of them has run on into other settings, which the node would then lack.
func (prog Program) checkSecretVariables(env func(string) string) error {
	for _, name := range prog.secretVariables() {
		if otherSetting.MatchString(env(name)) {
			return fmt.Errorf("%s: %w", name, errOtherSetting)
		}
	}
	return nil
}
