//go:build long

package roster

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The parts share a package, so the compiler does not keep one from assigning to the fields of another.
func TestPartsWriteOnlyTheirOwnFields(t *testing.T) {
	owners := map[*regexp.Regexp]string{
		regexp.MustCompile(`\.watch\b`):    "*Detector",
		regexp.MustCompile(`\.lease\b`):    "*Quorum",
		regexp.MustCompile(`\.question\b`): "*Inquiry",
		regexp.MustCompile(`\.alibi\b`):    "*Pause",
		regexp.MustCompile(`\.absentAt$`):  "*Losses",

		regexp.MustCompile(`\.(listing|standing|merge|phase|copies|contact)$`):            "a table of transitions",
		regexp.MustCompile(`(?i)\.(missing|losses|wave|quorum|pause|detector|inquiry)\.`): "that part",
		regexp.MustCompile(`\.members\.`):                                                 "the Roster",
	}
	names, _ := filepath.Glob("*.go")
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			method, ok := decl.(*ast.FuncDecl)
			if !ok || method.Recv == nil || method.Name.Name == "connectParts" {
				continue
			}
			for _, target := range assignedIn(method) {
				for field, owner := range owners {
					if field.MatchString(target) && types.ExprString(method.Recv.List[0].Type) != owner {
						t.Errorf("%s: %s writes %s, which only %s may", name, method.Name, target, owner)
					}
				}
			}
		}
	}
}

func assignedIn(method *ast.FuncDecl) (targets []string) {
	for node := range ast.Preorder(method) {
		switch s := node.(type) {
		case *ast.IncDecStmt:
			targets = append(targets, types.ExprString(s.X))
		case *ast.AssignStmt:
			for _, target := range s.Lhs {
				targets = append(targets, types.ExprString(target))
			}
		}
	}
	return targets
}
