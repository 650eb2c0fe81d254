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
	lines   int
	files   []*ast.File
	imports []string       // of other packages there, by name
	methods map[string]int // by type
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
			p = &nodePackage{methods: make(map[string]int)}
			all[file.Name.Name] = p
		}
		p.lines += files.File(file.Pos()).LineCount()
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
	for _, decl := range file.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || f.Recv == nil {
			continue
		}
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := n.(*ast.Ident); ok {
				p.methods[name.Name]++
				break
			}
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

func TestLargePartsOfTheNodeHaveAReason(t *testing.T) {
	const maxLines, maxMethods = 4000, 60
	_, reasons, _ := strings.Cut(readArchitecture(t), "No package of the node has over")
	reasons, _, _ = strings.Cut(reasons, "\n\n")
	all := readNodePackages(t)
	slot, _ := filepath.Glob("../../internal/protocol/*.go")
	all["protocol"] = readPackages(t, slot)["protocol"]
	for name, p := range all {
		if name != "protocol" && p.lines > maxLines && !strings.Contains(reasons, "`"+name+"`") {
			t.Errorf("%s has %d lines: split it, or give the reason in architecture.md", name, p.lines)
		}
		for typ, count := range p.methods {
			if count > maxMethods && !strings.Contains(reasons, "`"+name+"."+typ+"`") {
				t.Errorf("%s.%s has %d methods: split it, or give the reason in architecture.md", name, typ, count)
			}
		}
	}
}
