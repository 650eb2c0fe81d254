package docs

import (
	"regexp"
	"strings"
	"testing"
)

// Without the option, a write fails while a replica hangs, and an application that ignores the error reads old values.
func TestExamplesWaitForAFailover(t *testing.T) {
	opening := regexp.MustCompile(`(?s)cluster\.NewCache\(.*?}\)\n`)
	for _, file := range append(allDocuments(t), "../../cluster/doc.go") {
		for _, code := range opening.FindAllString(readText(t, file), -1) {
			if !strings.Contains(code, "WaitForFailover: true") {
				t.Errorf("%s: want WaitForFailover in %s", file, code)
			}
		}
	}
}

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
