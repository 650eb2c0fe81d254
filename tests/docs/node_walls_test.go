//go:build long

package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// A part calls what its Config names, and nothing behind that. Protocol is no part, but the slots' own configuration.
	reachesThrough = regexp.MustCompile(`\.(?:cfg|parts)\.([A-Z]\w*)\.[A-Z]\w*(?:\[.*\])?\.\w+$`)
	isConfig       = regexp.MustCompile(`^\*?(\w+\.)?Config$`)
)

// structsOf returns the struct types of a file by name.
func structsOf(file *ast.File) map[string]*ast.StructType {
	all := make(map[string]*ast.StructType)
	for n := range ast.Preorder(file) {
		if spec, ok := n.(*ast.TypeSpec); ok {
			if s, ok := spec.Type.(*ast.StructType); ok {
				all[spec.Name.Name] = s
			}
		}
	}
	return all
}

// dependenciesOf returns the types that the fields of a file's Config point to. All but two are parts of a node.
func dependenciesOf(file *ast.File) (list []string) {
	if config := structsOf(file)["Config"]; config != nil {
		for _, field := range config.Fields.List {
			if typ := types.ExprString(field.Type); strings.HasPrefix(typ, "*") && typ != "*slog.Logger" && typ != "*datadir.Fault" {
				list = append(list, typ)
			}
		}
	}
	return list
}

// exposures lists what the structs of a file show, but should keep private.
func exposures(file *ast.File, parts []string) (list []string) {
	for name, s := range structsOf(file) {
		// These only carry parts to a constructor, or to the functions of package datadir.
		if name == "Config" || name == "Parts" || file.Name.Name == "datadir" && name == "Memory" {
			continue
		}
		hasConfig := slices.ContainsFunc(s.Fields.List, func(f *ast.Field) bool { return isConfig.MatchString(types.ExprString(f.Type)) })
		isPart := hasConfig && slices.Contains(parts, "*"+file.Name.Name+"."+name)
		for _, field := range s.Fields.List {
			typ := types.ExprString(field.Type)
			if field.Names != nil && !slices.ContainsFunc(field.Names, (*ast.Ident).IsExported) {
				continue
			}
			isDependency := isConfig.MatchString(typ) || slices.Contains(parts, typ)
			isState := isPart && field.Names != nil
			if isDependency || isState {
				list = append(list, name+" exports or embeds a "+typ)
			}
		}
	}
	return list
}

// breaches lists where a file gets past the wall of a part. Package node connects the parts, so it may show them.
func breaches(file *ast.File, parts []string) (list []string) {
	pkg := file.Name.Name
	if pkg != "node" {
		list = exposures(file, parts)
	}
	for n := range ast.Preorder(file) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		text := types.ExprString(selector)
		if through := reachesThrough.FindStringSubmatch(text); through != nil && through[1] != "Protocol" && pkg != "node" {
			list = append(list, text+" reaches through "+through[1])
		}
		if text == "roster.Roster" && pkg != "members" && pkg != "restart" {
			list = append(list, "the roster is used outside package members")
		}
	}
	return list
}

func TestPartsOfTheNodeHaveWalls(t *testing.T) {
	var files []*ast.File
	var parts []string
	for _, file := range readNodeFiles(t) {
		files = append(files, file)
		parts = append(parts, dependenciesOf(file)...)
	}
	if !slices.Contains(parts, "*members.Members") {
		t.Fatalf("the parts are %q", parts)
	}
	for _, file := range files {
		for _, breach := range breaches(file, parts) {
			t.Errorf("package %s: %s", file.Name.Name, breach)
		}
	}
}

func TestBreachesAreFound(t *testing.T) {
	for source, want := range map[string]int{
		"type Gate struct{ cfg Config; clock *hlc.Clock; refused atomic.Uint64 }": 0,
		"type Config struct{ Clock *hlc.Clock }":                                  0,
		"var _ = g.cfg.Members.View().Table.Digest":                               0,
		"type Gate struct{ Config }":                                              1,
		"type loop struct{ *Config }":                                             1,
		"type Loop struct{ Clock *hlc.Clock }":                                    1,
		"type Gate struct{ cfg Config; Shut atomic.Bool }":                        1,
		"type Gate struct{ cfg Config; Refused atomic.Uint64 }":                   1,
		"var _ = g.cfg.Members.Pinger.WantVersion()":                              1,
		"var _ = g.cfg.Peers.Requests[kind].Add(1)":                               1,
		"var _ = members.Query(m, (*roster.Roster).Others)":                       1,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package gate; "+source, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := breaches(file, []string{"*gate.Gate", "*hlc.Clock"}); len(got) != want {
			t.Errorf("%s: got %q, want %d", source, got, want)
		}
	}
}
