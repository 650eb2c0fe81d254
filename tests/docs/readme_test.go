package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The manifest of the operations page sets the variables that the service of the sessions page reads, and no others.
func TestOperationsManifest(t *testing.T) {
	program := readText(t, sessionsService)
	manifest := readText(t, serviceManifest)
	names := func(pattern, text string) (all []string) {
		for _, found := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, found[1])
		}
		slices.Sort(all)
		return all
	}
	read, set := names(`Getenv\("(\w+)"\)`, program), names(`name: ([A-Z_]+)\b`, manifest)
	if strings.Contains(program, "cluster.ConfigFromEnv()") { // between machines it needs these
		read = append(read, "PEERCACHE_BIND", "PEERCACHE_JOIN", "PEERCACHE_PEER", "PEERCACHE_SECRET", "PEERCACHE_ZONE")
	}
	if len(read) == 0 || !slices.Equal(read, set) {
		t.Errorf("the program reads %q, and the manifest sets %q", read, set)
	}
}

// The lines that CONTRIBUTING.md tells you to delete are still there.
func TestContributingCode(t *testing.T) {
	_, rest, _ := strings.Cut(readText(t, "../../CONTRIBUTING.md"), "```go\n")
	lines, _, found := strings.Cut(rest, "```")
	if !found || !strings.Contains(readText(t, "../../internal/protocol/lease.go"), lines) {
		t.Errorf("internal/protocol/lease.go has no\n%s", lines)
	}
}

func readText(t *testing.T, file string) string {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// allDocuments are the paths of all documents.
func allDocuments(t *testing.T) (all []string) {
	t.Helper()
	for _, pattern := range []string{"../../*.md", "../../docs/*.md", "../../docs/internals/*.md", "../../bench/*.md", "../../examples/*.md", "../../examples/*/*.md"} {
		list, err := filepath.Glob(pattern)
		if err != nil || len(list) == 0 {
			t.Fatalf("%s: %d documents, %v", pattern, len(list), err)
		}
		all = append(all, list...)
	}
	return all
}
