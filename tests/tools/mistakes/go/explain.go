package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// explain says why an edit has no single place. The files are the sources without any mistake.
// The error begins with a line number of the mistake's file.
func (e edit) explain(files map[string]string) error {
	first := e.old[0].number
	switch found := find(files, e.old); len(found) {
	case 0:
	case 1:
		return fmt.Errorf("%d: another mistake changes or repeats this text, at %s. Quote a part that it leaves alone", first, found[0].in(files))
	default:
		var list []string
		for _, at := range found {
			list = append(list, at.in(files))
		}
		return fmt.Errorf("%d: the source has the old text %d times, at %s. Add lines around it until only one place fits", first, len(found), strings.Join(list, ", "))
	}
	fits := 0
	for len(find(files, e.old[:fits+1])) > 0 {
		fits++
	}
	missing := e.old[fits]
	return fmt.Errorf("%d: the source no longer has the old text. Quote what it has now, and make the same mistake there\n\tlooked for: %s%s",
		missing.number, missing.text, nearest(files, e.old, fits))
}

// in returns the place as file:line.
func (p place) in(files map[string]string) string {
	return fmt.Sprintf("%s:%d", p.file, 1+strings.Count(files[p.file][:p.start], "\n"))
}

// nearest lists the three lines of source that are most like old[i]. The lines around it count too.
func nearest(files map[string]string, old []oldLine, i int) (list string) {
	var want [][]string
	for _, line := range old {
		want = append(want, tokens.FindAllString(line.text, -1))
	}
	type candidate struct {
		score      float64
		file, text string
		number     int
	}
	var all []candidate
	for _, name := range slices.Sorted(maps.Keys(files)) {
		lines := strings.Split(files[name], "\n")
		have := make([][]string, len(lines))
		for n, line := range lines {
			have[n] = tokens.FindAllString(line, -1)
		}
		for n, line := range lines {
			c := candidate{file: name, text: strings.TrimSpace(line), number: n + 1}
			for j := max(0, i-n); j < len(old) && n-i+j < len(lines); j++ {
				c.score += likeness(want[j], have[n-i+j])
			}
			all = append(all, c)
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	for _, c := range all[:min(3, len(all))] {
		list += fmt.Sprintf("\n\tsimilar:    %s   (%s:%d)", c.text, c.file, c.number)
	}
	return list
}

var tokens = regexp.MustCompile(`\w+|\S`)

// likeness counts the wanted tokens that a line has, and a word twice. Old text may be only a
// part of a line, so other tokens cost little.
func likeness(want, have []string) float64 {
	score := -0.2 * float64(len(have))
	for _, token := range want {
		if slices.Contains(have, token) {
			score += float64(min(len(token), 2))
		}
	}
	return score
}
