package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestEveryReleaseIsRecorded(t *testing.T) {
	var recorded []string
	for _, recording := range recordings(t) {
		recorded = append(recorded, readManifest(t, recording).Commit)
	}
	makefile, err := os.ReadFile("../../Makefile")
	must(t, err)
	released := strings.Fields(string(regexp.MustCompile(`(?m)^RELEASED \?= (.*)`).FindSubmatch(makefile)[1]))
	for _, commit := range released[2:] { // the first two had no data directories
		if !slices.Contains(recorded, commit) {
			t.Errorf("a release has no recording: run tests/stored/record.sh VERSION %s", commit)
		}
	}
}
