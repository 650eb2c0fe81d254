package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/peercache/peercache/bench/internal/report"
)

const laterRun = "In a later run, "

// keepOthers adds what a folder has of the benches that were not measured now. The head gets a
// paragraph for this run, and earlier paragraphs no longer name its benches.
func (r *results) keepOthers(dir string, measured []string) error {
	rows, err := os.ReadFile(filepath.Join(dir, "latest.json"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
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

	head, tables, _ := strings.Cut(string(page), "\n\n###")
	var runs []string
	for run := range strings.SplitSeq(head, "\n\n") {
		if rest, ok := strings.CutPrefix(run, laterRun); ok {
			list, about, _ := strings.Cut(rest, ": ")
			left := slices.DeleteFunc(strings.Split(list, ", "), func(name string) bool { return slices.Contains(measured, name) })
			if len(left) == 0 {
				continue
			}
			run = laterRun + strings.Join(left, ", ") + ": " + about
		}
		runs = append(runs, run)
	}
	r.head = strings.Join(append(runs, laterRun+strings.Join(measured, ", ")+": "+r.head), "\n\n")

	for line := range strings.Lines(tables) {
		note, ok := strings.CutPrefix(strings.TrimSpace(line), "- ")
		name, _, _ := strings.Cut(strings.TrimPrefix(note, "FAILED: "), ":")
		if ok && !slices.Contains(measured, name) {
			r.notes = append(r.notes, note)
		}
	}
	return nil
}

// summarize rewrites the tables of a README.
func summarize(path string, rewrite func(string, []report.Row) (string, error), rows []report.Row) error {
	old, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	page, err := rewrite(string(old), rows)
	if err != nil {
		return err
	}
	return os.WriteFile(path, []byte(page), 0o644)
}
