package docs

import (
	"regexp"
	"testing"
)

func TestRecipesEndTheirTransactions(t *testing.T) {
	for file, want := range map[string]string{
		"../../examples/frameworks/catalog/recipes.go": `\.Transaction\(func\(tx \*gorm\.DB\)`,

		databasePage: `pgx.*outermost`,
	} {
		if !regexp.MustCompile(want).MatchString(readText(t, file)) {
			t.Errorf("%s lacks %s", file, want)
		}
	}
}
