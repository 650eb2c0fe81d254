package docs

import (
	"path/filepath"
	"regexp"
	"testing"
)

// frameworksPage has code that needs other modules. The module tests/frameworks compiles and runs it.
const frameworksPage = "../../docs/frameworks.md"

func TestFrameworksPageHasTheTestedCode(t *testing.T) {
	files, _ := filepath.Glob("../frameworks/manual/*.go")
	tested := make(map[string]bool)
	head := regexp.MustCompile(`(?s)^package manual\n\nimport \(.*?\n\)\n\n`)
	for _, file := range files {
		tested[head.ReplaceAllString(readText(t, file), "")] = true
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, frameworksPage)+readText(t, "../../docs/platforms.md"), -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no code")
	}
	for _, block := range blocks {
		if !tested[block[1]] {
			t.Errorf("no file of tests/frameworks/manual is\n%s", block[1])
		}
	}
}
