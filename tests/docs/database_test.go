package docs

import (
	"regexp"
	"strings"
	"testing"
)

// databasePage has code that needs other modules. Other tests compile and run it.
const databasePage = "../../docs/database.md"

func TestDatabasePageHasTheTestedCode(t *testing.T) {
	var tested string
	for _, file := range []string{
		"../frameworks/catalog/main.go", "../frameworks/catalog/recipes_test.go", "../cluster/coherence/delete_soon_sim_test.go",
		"stamps/stamps.go", "stamps/stamps_test.go", "recipes/aside_test.go",
	} {
		tested += readText(t, file)
	}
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
