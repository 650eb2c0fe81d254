package docs

import (
	"regexp"
	"strings"
	"testing"
)

// databasePage has code that needs other modules. tests/frameworks/catalog compiles and runs it.
const databasePage = "../../docs/database.md"

func TestDatabasePageHasTheTestedCode(t *testing.T) {
	page := readText(t, databasePage)
	_, service, _ := strings.Cut(readText(t, "../frameworks/catalog/main.go"), "\n")
	if !strings.Contains(page, service) {
		t.Error("the page lacks the service of tests/frameworks/catalog/main.go")
	}
	tested := service + readText(t, "../frameworks/catalog/recipes_test.go")
	for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1) {
		if !strings.Contains(tested, block[1]) {
			t.Errorf("tests/frameworks/catalog lacks\n%s", block[1])
		}
	}
}
