package docs

import (
	"path/filepath"
	"regexp"
	"testing"
)

// frameworksPage has code that needs other modules. The module examples/frameworks compiles and runs it.
const frameworksPage = "../../docs/frameworks.md"

func TestFrameworksPageHasTheTestedCode(t *testing.T) {
	files, _ := filepath.Glob("../../examples/frameworks/*.go")
	tested := make(map[string]bool)
	head := regexp.MustCompile(`(?s)^package frameworks\n\nimport \(.*?\n\)\n\n`)
	for _, file := range files {
		tested[head.ReplaceAllString(readText(t, file), "")] = true
	}
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, frameworksPage), -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no code")
	}
	for _, block := range blocks {
		if !tested[block[1]] {
			t.Errorf("no file of examples/frameworks is\n%s", block[1])
		}
	}
}

// With other versions, make test-frameworks would compile peercache and the frameworks twice.
func TestFrameworkModulesHaveTheSameVersions(t *testing.T) {
	requirement := regexp.MustCompile(`(?m)^\t(\S+) (v\S+)`)
	inTests := make(map[string]string)
	for _, found := range requirement.FindAllStringSubmatch(readText(t, "../frameworks/go.mod"), -1) {
		inTests[found[1]] = found[2]
	}
	shared := 0
	for _, found := range requirement.FindAllStringSubmatch(readText(t, "../../examples/frameworks/go.mod"), -1) {
		module, version := found[1], found[2]
		if inTests[module] == "" {
			continue
		}
		shared++
		if version != inTests[module] {
			t.Errorf("%s is %s in examples/frameworks, and %s in tests/frameworks", module, version, inTests[module])
		}
	}
	if shared == 0 {
		t.Error("the two modules share no requirement")
	}
}
