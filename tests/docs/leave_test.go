package docs

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// People copy examples. A deferred Leave drops its error.
// Close, and an exit that skips the deferred Leave, lose as much as a crash.
func TestExamplesLeaveProperly(t *testing.T) {
	wrong := regexp.MustCompile(`(?m)^[/\s]*defer \w+\.Leave\(\w.*`)
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "node_modules" || d.Name() == ".git") {
			return filepath.SkipDir
		}
		code := strings.HasSuffix(path, ".go") && (!strings.HasSuffix(path, "_test.go") || strings.Contains(d.Name(), "example"))
		if code || strings.HasSuffix(path, ".md") {
			if line := wrong.FindString(readText(t, path)); line != "" {
				t.Errorf("%s: %s", path, strings.TrimSpace(line))
			}
		}
		isExample := code && strings.Contains(strings.TrimPrefix(path, "../../"), "example")
		if isExample || strings.HasSuffix(path, ".md") {
			checkEveryPathLeaves(t, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

var (
	functionStart = regexp.MustCompile("(?m)^(func |```)")
	nodeStart     = regexp.MustCompile(`(\w+), err :?= cluster\.Start\((.*)`)
	exitsAtOnce   = regexp.MustCompile(`(?s)\bdefer (func\(\) \{[^}]*\.Leave|leave|end)\(.*(log\.Fatal|os\.Exit)`)
)

func checkEveryPathLeaves(t *testing.T, path string) {
	if text := readText(t, path); strings.Contains(text, "ListenAndServe(") && !strings.Contains(text, "syscall.SIGTERM") {
		t.Errorf("%s: ListenAndServe does not return at SIGTERM, so the node never leaves", path)
	}
	for _, function := range functionStart.Split(readText(t, path), -1) {
		head, _, _ := strings.Cut(function, "\n")
		if exitsAtOnce.MatchString(function) {
			t.Errorf("%s: %s exits without its deferred Leave: use log.Panic", path, head)
		}
		for _, start := range nodeStart.FindAllStringSubmatch(function, -1) {
			node := start[1]
			isClient := strings.Contains(start[2], "Client: true") || strings.Contains(function, ".Client = true")
			leaves := strings.Contains(function, node+".Leave(") || strings.Contains(function, "return "+node+"\n")
			if !isClient && (!leaves || strings.Contains(function, node+".Close(")) {
				t.Errorf("%s: %s does not let %s leave on every path", path, head, node)
			}
		}
	}
}
