package docs

import (
	"regexp"
	"strings"
	"testing"
)

// databasePage has code that needs other modules. Other tests compile and run it.
const databasePage = "../../docs/database.md"

func TestDatabasePageHasTheTestedCode(t *testing.T) {
	tested := readText(t, "../../examples/frameworks/catalog/main.go") + readText(t, "../../examples/frameworks/catalog/recipes.go")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, databasePage), -1)
	if len(blocks) == 0 {
		t.Fatal("the page has no code")
	}
	for _, block := range blocks {
		if !strings.Contains(tested, block[1]) {
			t.Errorf("no tested file has\n%s", block[1])
		}
	}
}
