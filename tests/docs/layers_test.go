package docs

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// layers are the folders from the bottom to the top, as in docs/internals/architecture.md. A package is in the
// layer of the nearest folder that is listed. The other packages build on cluster, and are in ".".
var layers = []string{
	"cache", "internal", "gossip", "internal/node", "internal/redis/growth", "internal/symptoms", "internal/usersessions",
	"cluster", ".", "cmd", "gormchange", "examples", "tests/tools", "tests", "bench", "clients",
}

func layerOf(dir string) int {
	for !slices.Contains(layers, dir) {
		dir = path.Dir(dir)
	}
	return slices.Index(layers, dir)
}

// No package imports one of a higher layer. So the product imports no test tool, and no other part of it
// links GORM. Test files may import any layer.
func TestImportsPointDown(t *testing.T) {
	const module = `"github.com/peercache/peercache/`
	top, imports := os.DirFS("../.."), 0
	err := fs.WalkDir(top, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git"):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), "../../"+name, nil, parser.ImportsOnly)
		if err != nil {
			return err
		}
		for _, spec := range file.Imports {
			imported, ours := strings.CutPrefix(strings.TrimSuffix(spec.Path.Value, `"`), module)
			if !ours {
				continue
			}
			if imports++; layerOf(imported) > layerOf(path.Dir(name)) {
				t.Errorf("%s imports %s, which is above it. From the bottom, the layers are %q", name, imported, layers)
			}
		}
		return nil
	})
	if err != nil || imports < 100 {
		t.Errorf("found %d imports, error %v", imports, err)
	}
}
