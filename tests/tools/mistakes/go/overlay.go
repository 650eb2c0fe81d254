package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/peercache/peercache/tests/tools/replay"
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
	if *replays {
		copies, err := replay.Overlay(dir)
		if err != nil {
			return "", err
		}
		maps.Copy(overlay.Replace, copies)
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
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == "node_modules" || name == "tests/tools/mistakes" || name == "bench" || name == ".git"):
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
	plain := maps.Clone(files)
	for _, patch := range list {
		b, err := fs.ReadFile(top, patch)
		if err != nil {
			return nil, err
		}
		name := strings.TrimSuffix(strings.TrimPrefix(patch, patches+"/"), ".txt")
		in, err := applyOne(files, plain, string(b), fmt.Sprintf("mistakes.Made(%q)", name))
		if err != nil {
			wrong = append(wrong, fmt.Errorf("%s:%w", patch, err))
		}
		changed = append(changed, in...)
	}
	slices.Sort(changed)
	changed = slices.Compact(changed)
	clause := regexp.MustCompile(`(?m)^package \w+`)
	for _, name := range changed { // in one line, so that the lines after it keep their numbers
		files[name] = clause.ReplaceAllString(files[name], `$0; import "`+switches+`"`)
	}
	return changed, errors.Join(wrong...)
}

// applyOne puts a mistake into files, and returns the names of those that it changed. Plain has
// the files without any mistake. An error begins with a line number of the patch.
func applyOne(files, plain map[string]string, patch, made string) (changed []string, err error) {
	edits, err := parse(patch)
	if err != nil {
		return nil, err
	}
	for _, e := range edits {
		found := find(files, e.old)
		if len(found) != 1 {
			return nil, e.explain(plain)
		}
		e.change(files, found[0], made)
		changed = append(changed, found[0].file)
	}
	if !slices.ContainsFunc(changed, inProduct) {
		return nil, fmt.Errorf("%d: the mistake changes only tests: %s", edits[0].old[0].number, strings.Join(changed, ", "))
	}
	return changed, nil
}

func inProduct(file string) bool {
	return !strings.HasSuffix(file, "_test.go") && !strings.HasPrefix(file, "tests/")
}
