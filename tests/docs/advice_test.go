package docs

import (
	"regexp"
	"testing"
)

func TestRecipesEndTheirTransactions(t *testing.T) {
	for file, want := range map[string]string{
		"../../examples/frameworks/catalog/recipes.go": `\.Begin\(\)\n(\t.*\n)*\tdefer tx\.Rollback\(\)`,

		databasePage: `pgx.*outermost`,
	} {
		if !regexp.MustCompile(want).MatchString(readText(t, file)) {
			t.Errorf("%s lacks %s", file, want)
		}
	}
}
