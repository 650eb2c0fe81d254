package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/peercache/peercache/bench/internal/report"
)

// keepOthers adds what a folder has of the benches that were not measured now. The head gets a
// paragraph for this run, which replaces that of an earlier run of the same benches.
func (r *results) keepOthers(dir string, measured []string) error {
	rows, err := os.ReadFile(filepath.Join(dir, "latest.json"))
	if err != nil {
		return err
	}
	var old []report.Row
	if err := json.Unmarshal(rows, &old); err != nil {
		return fmt.Errorf("latest.json in %s: %w", dir, err)
	}
	page, err := os.ReadFile(filepath.Join(dir, "latest.md"))
	if err != nil {
		return err
	}
	r.rows = append(slices.DeleteFunc(old, func(row report.Row) bool { return slices.Contains(measured, row.Bench) }), r.rows...)

	label := "In a later run, " + strings.Join(measured, ", ") + ": "
	head, tables, _ := strings.Cut(string(page), "\n\n###")
	runs := slices.DeleteFunc(strings.Split(head, "\n\n"), func(run string) bool { return strings.HasPrefix(run, label) })
	r.head = strings.Join(append(runs, label+r.head), "\n\n")

	for line := range strings.Lines(tables) {
		note, ok := strings.CutPrefix(strings.TrimSpace(line), "- ")
		name, _, _ := strings.Cut(strings.TrimPrefix(note, "FAILED: "), ":")
		if ok && !slices.Contains(measured, name) {
			r.notes = append(r.notes, note)
		}
	}
	return nil
}
