package main

import (
	"strings"
	"testing"
)

// Every mistake in testdata/mistakes still fits the source. That it compiles shows when make test
// uses the mistakes.
func TestMistakesFit(t *testing.T) {
	if _, err := write("../../../..", t.TempDir()); err != nil {
		t.Error(err)
	}
}

func TestChange(t *testing.T) {
	const edit = "  a()\n- b(1)\n+ if !mistaken {\n+ \tb(1)\n+ }"
	for _, tt := range []struct{ name, source, want, wrong string }{
		{name: "another indentation", source: "{\n\t\ta()\n\t\tb(1)\n}", want: "{\n\t\ta()\n if !on {\n \tb(1)\n }\n}"},
		{name: "no such text", source: "a()\nb(2)", wrong: "no longer has the old text"},
		{name: "two places", source: "a()\nb(1)\na()\nb(1)", wrong: "2 times, in x.go"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			files := map[string]string{"x.go": tt.source, "y.go": "a()"}
			file, err := change(files, edit, "on")
			switch {
			case tt.wrong != "":
				if err == nil || !strings.Contains(err.Error(), tt.wrong) {
					t.Errorf("error %v, want one with %q", err, tt.wrong)
				}
			case err != nil:
				t.Error(err)
			case file != "x.go" || files[file] != tt.want:
				t.Errorf("%s is\n%s\nwant\n%s", file, files[file], tt.want)
			}
		})
	}
}
