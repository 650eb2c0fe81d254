package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	patches  = "testdata/mistakes"
	fewSlots = "testdata/fewslots.json" // an overlay too
	switches = "github.com/peercache/peercache/tests/tools/mistakes"
)

// write writes the changed sources to dir, and the overlay that names them.
func write(root, dir string) (file string, err error) {
	top := os.DirFS(root)
	files, err := sources(top)
	if err != nil {
		return "", err
	}
	changed, err := apply(top, files)
	if err != nil {
		return "", err
	}
	var overlay struct{ Replace map[string]string }
	b, err := fs.ReadFile(top, fewSlots)
	if err == nil {
		err = json.Unmarshal(b, &overlay)
	}
	if err != nil {
		return "", err
	}
	for i, name := range changed {
		copied := filepath.Join(dir, fmt.Sprintf("%d-%s", i, path.Base(name)))
		if err := os.WriteFile(copied, []byte(files[name]), 0o600); err != nil {
			return "", err
		}
		overlay.Replace[name] = copied
	}
	if b, err = json.Marshal(overlay); err != nil {
		return "", err
	}
	file = filepath.Join(dir, "overlay.json")
	return file, os.WriteFile(file, b, 0o600)
}

// sources reads all Go files of the module, except those that are not to be changed.
func sources(top fs.FS) (map[string]string, error) {
	files := make(map[string]string)
	return files, fs.WalkDir(top, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || name == "tests/tools/mistakes" || name == "bench" || name == ".git"):
			return fs.SkipDir
		case path.Ext(name) != ".go":
			return nil
		}
		b, err := fs.ReadFile(top, name)
		files[name] = string(b)
		return err
	})
}

// apply puts every mistake into files, and returns the names of those that it changed.
func apply(top fs.FS, files map[string]string) (changed []string, err error) {
	list, err := fs.Glob(top, patches+"/*/*.txt")
	if err != nil {
		return nil, err
	}
	var wrong []error
	for _, patch := range list {
		b, err := fs.ReadFile(top, patch)
		if err != nil {
			return nil, err
		}
		name := strings.TrimSuffix(strings.TrimPrefix(patch, patches+"/"), ".txt")
		_, edits, _ := strings.Cut(strings.TrimSpace(string(b)), "\n\n")
		for edit := range strings.SplitSeq(edits, "\n\n") {
			file, err := change(files, edit, fmt.Sprintf("mistakes.Made(%q)", name))
			if err != nil {
				wrong = append(wrong, fmt.Errorf("%s: %w:\n%s", patch, err, edit))
			} else if !slices.Contains(changed, file) {
				changed = append(changed, file)
			}
		}
	}
	clause := regexp.MustCompile(`(?m)^package \w+`)
	for _, name := range changed { // in one line, so that the lines after it keep their numbers
		files[name] = clause.ReplaceAllString(files[name], `$0; import "`+switches+`"`)
	}
	return changed, errors.Join(wrong...)
}

// change makes one edit, in the one file that has its old text. White space does not
// count. In the new text, made replaces the word "mistaken".
func change(files map[string]string, edit, made string) (file string, err error) {
	var before, after []string
	for line := range strings.Lines(edit) {
		sign, text := line[0], line[1:]
		if sign != '+' {
			before = append(before, strings.Fields(text)...)
		}
		if sign != '-' {
			after = append(after, text)
		}
	}
	for i := range before {
		before[i] = regexp.QuoteMeta(before[i])
	}
	old := regexp.MustCompile(strings.Join(before, `\s+`))
	var found []string
	var at []int
	for name, text := range files {
		for _, at = range old.FindAllStringIndex(text, -1) {
			found = append(found, name)
		}
	}
	switch len(found) {
	case 0:
		return "", errors.New("the source no longer has the old text. Replace it by what the source has now, and make the same mistake there")
	case 1:
		file = found[0]
		text := regexp.MustCompile(`\bmistaken\b`).ReplaceAllLiteralString(strings.TrimSpace(strings.Join(after, "")), made)
		files[file] = files[file][:at[0]] + text + files[file][at[1]:]
		return file, nil
	}
	slices.Sort(found)
	return "", fmt.Errorf("the source has the old text %d times, in %s. Add lines around it until only one place fits", len(found), strings.Join(slices.Compact(found), ", "))
}
