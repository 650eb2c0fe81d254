package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// edit is one change of a mistake.
type edit struct {
	old   []oldLine // what it looks for
	after string    // what it puts there
}

// oldLine is a line of old text, and its number in the mistake's file.
type oldLine struct {
	number int
	text   string
}

// parse returns the edits in a mistake's file.
func parse(patch string) (edits []edit, err error) {
	var e edit
	begun := false // the first paragraph is the description
	for i, line := range strings.Split(patch+"\n", "\n") {
		switch {
		case strings.TrimSpace(line) == "":
			if e.after != "" && e.old == nil {
				return nil, fmt.Errorf("%d: the edit has no old text", i)
			}
			if e.old != nil {
				edits = append(edits, e)
			}
			e, begun = edit{}, true
		case !begun:
		case !strings.Contains("+- ", line[:1]):
			return nil, fmt.Errorf("%d: the line must begin with +, - or a space", i+1)
		default:
			if line[0] != '+' {
				e.old = append(e.old, oldLine{i + 1, strings.TrimSpace(line[1:])})
			}
			if line[0] != '-' {
				e.after += line[1:] + "\n"
			}
		}
	}
	if edits == nil {
		return nil, fmt.Errorf("%d: no edit follows the first paragraph", 1)
	}
	return edits, nil
}

// place is a range of bytes in a source file.
type place struct {
	file       string
	start, end int
}

// find returns all places that have the lines. White space and comments between words do not count.
func find(files map[string]string, lines []oldLine) (found []place) {
	var words, quoted []string
	for _, line := range lines {
		for _, word := range strings.Fields(line.text) {
			words = append(words, word)
			quoted = append(quoted, regexp.QuoteMeta(word))
		}
	}
	old := regexp.MustCompile(strings.Join(quoted, `\s(?:\s|//.*\n)*`))
	slices.SortFunc(words, func(a, b string) int { return len(b) - len(a) }) // long words are rare
	for name, text := range files {
		isMissing := func(word string) bool { return !strings.Contains(text, word) }
		if slices.ContainsFunc(words, isMissing) { // much faster than the expression
			continue
		}
		for _, at := range old.FindAllStringIndex(text, -1) {
			found = append(found, place{name, at[0], at[1]})
		}
	}
	slices.SortStableFunc(found, func(a, b place) int { return strings.Compare(a.file, b.file) })
	return found
}

var mistaken = regexp.MustCompile(`\bmistaken\b`)

// change makes the edit at a place. In the new text, made replaces the word "mistaken".
func (e edit) change(files map[string]string, at place, made string) {
	text := files[at.file]
	files[at.file] = text[:at.start] + mistaken.ReplaceAllLiteralString(strings.TrimSpace(e.after), made) + text[at.end:]
}
