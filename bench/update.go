package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/bench/internal/bench"
	"github.com/peercache/peercache/bench/internal/report"
)

// runFile holds the runRecord for the rows in latest.json.
const runFile = "run.json"

// runRecord says where and at which commit the rows were measured, and what was left out or failed.
type runRecord struct {
	Description string   `json:"description"`
	Notes       []string `json:"notes,omitempty"`
	Failed      []string `json:"failed,omitempty"`
}

// readResults reads what results.write has saved. Only a missing latest.json is reported as fs.ErrNotExist.
func readResults(dir string) (results, error) {
	var rows []report.Row
	if err := readJSON(filepath.Join(dir, "latest.json"), &rows); err != nil {
		return results{}, err
	}
	record := runRecord{Description: "An unknown commit and machine."}
	err := readJSON(filepath.Join(dir, runFile), &record)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return results{}, err
	}
	return results{head: record.Description, rows: rows, notes: record.Notes, failed: record.Failed}, nil
}

func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(text, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

const laterRun = "In a later run, "

// keepOthers adds what a folder has of the benches that were not measured now. The head gets a
// paragraph for this run, and earlier paragraphs no longer name its benches.
func (r *results) keepOthers(dir string, measured []string) error {
	old, err := readResults(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	r.rows = append(slices.DeleteFunc(old.rows, func(row report.Row) bool { return slices.Contains(measured, row.Bench) }), r.rows...)

	var runs []string
	for run := range strings.SplitSeq(old.head, "\n\n") {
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

	superseded := func(line string) bool {
		name, _, _ := strings.Cut(line, ":")
		return slices.Contains(measured, name)
	}
	r.notes = append(r.notes, slices.DeleteFunc(old.notes, superseded)...)
	r.failed = append(r.failed, slices.DeleteFunc(old.failed, superseded)...)
	return nil
}

// regenerate publishes the saved results of a folder again.
func regenerate(dir string) error {
	saved, err := readResults(dir)
	if err != nil {
		return err
	}
	return saved.publish(dir)
}

// publish writes the results, and the tables of both READMEs if the folder is the published one.
func (r *results) publish(dir string) error {
	err := r.write(dir)
	if filepath.Clean(dir) != published {
		return err
	}
	tables := func(page string, rows []report.Row) (string, error) {
		return bench.Summarize(page, runsInBrief(r.head), rows)
	}
	return errors.Join(err, summarize("README.md", tables, r.rows), summarize("../README.md", bench.Headline, r.rows))
}

var runDetails = regexp.MustCompile(`Commit (\S+); .* processors \((.*)\), memory .*?(The rivals are .*)`)

// runsInBrief names the commit and the processor of each run in one line, and then the rivals of the last one.
func runsInBrief(head string) string {
	var lines []string
	var rivals string
	for _, run := range slices.Backward(strings.Split(head, "\n\n")) {
		details := runDetails.FindStringSubmatch(run)
		if details == nil {
			return head
		}
		benches := "The other benchmarks"
		if run == head {
			benches = "All benchmarks"
		}
		if rest, ok := strings.CutPrefix(run, laterRun); ok {
			benches, _, _ = strings.Cut(rest, ": ")
		}
		lines = append(lines, fmt.Sprintf("- %s: commit %s, %s\n", benches, details[1], details[2]))
		rivals = cmp.Or(rivals, details[3])
	}
	return strings.Join(lines, "") + "\n" + rivals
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
