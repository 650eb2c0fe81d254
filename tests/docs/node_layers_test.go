package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// nodePackage is what the product's files of a package in internal/node have.
type nodePackage struct {
	files   []*ast.File
	imports []string // of other packages there, by name
}

func readNodePackages(t *testing.T) map[string]*nodePackage {
	top, _ := filepath.Glob("../../internal/node/*.go")
	below, _ := filepath.Glob("../../internal/node/*/*.go")
	return readPackages(t, slices.Concat(top, below))
}

func readPackages(t *testing.T, names []string) map[string]*nodePackage {
	all := make(map[string]*nodePackage)
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		files := token.NewFileSet()
		file, err := parser.ParseFile(files, name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		p := all[file.Name.Name]
		if p == nil {
			p = new(nodePackage)
			all[file.Name.Name] = p
		}
		p.files = append(p.files, file)
		p.add(file)
	}
	return all
}

func (p *nodePackage) add(file *ast.File) {
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value)
		if strings.Contains(imported, "/internal/node") {
			p.imports = append(p.imports, path.Base(imported))
		}
	}
}

func readArchitecture(t *testing.T) string {
	b, err := os.ReadFile("../../docs/internals/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// A row of the table names exactly the rows that its package imports, and these stand below it. A package without a row
// is shared, and imports none that has one.
func TestNodeImportsWhatTheArchitectureSays(t *testing.T) {
	rows := regexp.MustCompile("(?m)^\\| \\[`(\\w+)`\\]\\(\\S*/internal/node\\S*\\) \\|[^|\\n]*\\|([^|\\n]*)\\|$").FindAllStringSubmatch(readArchitecture(t), -1)
	var order []string
	mayCall := make(map[string][]string)
	for _, row := range rows {
		order = append(order, row[1])
		mayCall[row[1]] = regexp.MustCompile(`\w+`).FindAllString(row[2], -1)
	}
	if len(order) < 20 || order[0] != "node" {
		t.Fatalf("the table has the rows %q", order)
	}
	for name, p := range readNodePackages(t) {
		if name == "node" {
			continue
		}
		for _, imported := range p.imports {
			if slices.Contains(order, imported) && !slices.Contains(mayCall[name], imported) {
				t.Errorf("%s imports %s, which architecture.md does not allow", name, imported)
			}
		}
		for _, called := range mayCall[name] {
			if !slices.Contains(p.imports, called) || slices.Index(order, called) <= slices.Index(order, name) {
				t.Errorf("architecture.md lets %s call %s, which it does not import, or which is not below it", name, called)
			}
		}
	}
}
