package slow

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// UsesSources is for a test that runs the go command, whose reads Go's test cache does not see. It opens each directory
// of the module, so that the cached result ends when the size or time of any file changes.
func UsesSources(t testing.TB) {
	t.Helper()
	top := moduleRoot(t)
	err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() || path == top {
			return err
		}
		if strings.HasPrefix(d.Name(), ".") || d.Name() == "node_modules" {
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func moduleRoot(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
	}
	t.Fatalf("the test runs in no module: %v", err)
	return ""
}
