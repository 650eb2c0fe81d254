//go:build long

package main

import (
	"cmp"
	"maps"
	"strings"
	"testing"
)

// Every mistake in testdata/mistakes still fits the source. That it compiles shows when make test-long
// uses the mistakes.
func TestMistakesFit(t *testing.T) {
	if _, err := write("../../../..", t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestChange(t *testing.T) {
	const patch = "It is wrong.\n\n  a()\n- b(1)\n+ if !mistaken {\n+ \tb(1)\n+ }\n"
	const want = "{\n\t\ta()\n if !on {\n \tb(1)\n }\n}"
	for _, tt := range []struct {
		name, source, patch, before string
		wrong                       []string
	}{
		{name: "another indentation", source: "{\n\t\ta()\n\t\tb(1)\n}"},
		{name: "new comments", source: "{\n\t\ta() // first\n\t\t// and then\n\t\tb(1)\n}"},
		{name: "text in a comment", source: "a() // b(1)\n", wrong: []string{"4: the source no longer"}},
		{name: "a changed line", source: "b(2)\nc()\na()\nb(3)", wrong: []string{"4: the source no longer", "looked for: b(1)\n\tsimilar:    b(3)   (x.go:4)"}},
		{name: "two places", source: "a()\nb(1)\na()\nb(1)", wrong: []string{"3: ", "2 times, at x.go:1, x.go:3"}},
		{name: "another mistake", source: "a()\nb(1)", before: "Another.\n\n- b(1)\n+ b(2)", wrong: []string{"another mistake", "x.go:1"}},
		{name: "only a test", patch: "Wrong.\n\n- check()\n+ skip()", wrong: []string{"changes only tests: x_test.go"}},
		{name: "no sign", patch: "Wrong.\n\n- a()\nb()", wrong: []string{"4: the line must begin"}},
		{name: "no old text", patch: "Wrong.\n\n+ a()", wrong: []string{"3: the edit has no old text"}},
		{name: "no edit", patch: "Wrong.\n- a()\n", wrong: []string{"no edit"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			plain := map[string]string{"x.go": tt.source, "y.go": "a()", "x_test.go": "check()"}
			files := maps.Clone(plain)
			if tt.before != "" {
				if _, err := applyOne(files, plain, tt.before, "on"); err != nil {
					t.Fatal(err)
				}
			}
			changed, err := applyOne(files, plain, cmp.Or(tt.patch, patch), "on")
			for _, part := range tt.wrong {
				if err == nil || !strings.Contains(err.Error(), part) {
					t.Errorf("error %v, want one with %q", err, part)
				}
			}
			if tt.wrong == nil && (err != nil || len(changed) != 1 || files["x.go"] != want) {
				t.Errorf("%v changed, error %v, x.go is\n%s\nwant\n%s", changed, err, files["x.go"], want)
			}
		})
	}
}
