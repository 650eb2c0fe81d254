package docs

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// People copy examples. A deferred Leave drops its error, and hands nothing over if its context is a signal's.
func TestExamplesLeaveProperly(t *testing.T) {
	wrong := regexp.MustCompile(`(?m)^[/\s]*defer \w+\.Leave\(\w.*`)
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		code := strings.HasSuffix(path, ".go") && (!strings.HasSuffix(path, "_test.go") || strings.Contains(d.Name(), "example"))
		if code || strings.HasSuffix(path, ".md") {
			if line := wrong.FindString(readText(t, path)); line != "" {
				t.Errorf("%s: %s", path, strings.TrimSpace(line))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
