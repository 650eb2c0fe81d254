package docs

import (
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
)

// Raw system calls delay the preemption of goroutines. The library must not do that to its host.
// A yield waits behind all busy goroutines of the host, so each has a benchmark with Yield in its name.
func TestRawCallsAndYieldsStayInTheirFiles(t *testing.T) {
	allowed := map[string][]string{
		"runtime.Gosched":     {"internal/node/membership/members/heartbeat.go", "internal/node/state/registry/waiting.go", "internal/wire/flusher.go"},
		"RawSyscall":          {"internal/base/socket/raw_linux.go"},
		"socket.UseRawCalls(": {"cmd/internal/daemon/program.go"},
	}
	top, found := os.DirFS("../.."), make(map[string][]string)
	err := fs.WalkDir(top, ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{"node_modules", ".git", "bench", "tests"}, d.Name()):
			return fs.SkipDir
		case path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		code, err := fs.ReadFile(top, name)
		for call := range allowed {
			if strings.Contains(string(code), call) {
				found[call] = append(found[call], name)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for call, files := range allowed {
		if !slices.Equal(found[call], files) {
			t.Errorf("%s is in %q, but belongs only in %q", call, found[call], files)
		}
	}
}
