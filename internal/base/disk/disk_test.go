package disk

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	dir := t.TempDir()
	if err := Check(dir, 1000); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("it has left %v", left)
	}
	if Check(filepath.Join(dir, "unmounted"), 0) == nil {
		t.Error("a folder that is gone takes a file")
	}
	if _, known := freeBytes(dir); !known {
		t.Skip("this file system does not tell its free space")
	}
	if err := Check(dir, 1<<62); err == nil || !strings.Contains(err.Error(), "MiB free") {
		t.Errorf("for a file that is too large it returns %v", err)
	}
}
