//go:build long

package local_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

const program = `package main

import (
	"context"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

var node *cluster.Node

func use[V any]() {
	ctx := context.Background()
	c, _ := local.New(node, "c", local.Options[int, V]{})
	c.Get(ctx, 1)
	c.GetMany(ctx, nil)
	node.Change(ctx, nil, c.ForKeys(1))
}

func main() { %s }
`

// programSize returns the size of a program that has local caches of so many types of values.
func programSize(t *testing.T, types int) int64 {
	uses := ""
	for i := range types {
		uses += fmt.Sprintf("use[struct{ Name%d string }]();", i)
	}
	binary := filepath.Join(t.TempDir(), "main")
	if err := os.WriteFile(binary+".go", fmt.Appendf(nil, program, uses), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-o", binary, binary+".go").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	info, err := os.Stat(binary)
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

func TestTypeOfValueAddsLittleToTheBinary(t *testing.T) {
	slow.Programs(t)
	each := (programSize(t, 4) - programSize(t, 1)) / 3
	t.Logf("each type adds %d bytes", each)
	if each > 120_000 {
		t.Error("that is over 120 kB")
	}
}
