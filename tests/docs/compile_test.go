//go:build long

package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

const usesANode = `package app

import (
	"context"

	"github.com/peercache/peercache/cluster"
)

func Use(ctx context.Context, n *cluster.Node, targets []cluster.Target) []any {
	return []any{n.Name(), n.Ready(), n.Members(), n.Stats(), n.Change(ctx, nil, targets...), n.Leave(ctx), n.Close()}
}
`

// A package compiles each generic type that it reaches through a field, a method's signature or an inlined call.
// Many packages of an application name a Node, so none of these may lead to the node's insides.
func TestUsersOfANodeCompileLittle(t *testing.T) {
	slow.Programs(t)
	file := filepath.Join(t.TempDir(), "app.go")
	if err := os.WriteFile(file, []byte(usesANode), 0o600); err != nil {
		t.Fatal(err)
	}
	assembly, err := exec.Command("go", "build", "-gcflags=-S", file).CombinedOutput()
	if err != nil {
		t.Fatalf("go build: %v\n%s", err, assembly)
	}
	functions := strings.Count(string(assembly), " STEXT ")
	t.Logf("the package has %d functions", functions)
	if functions == 0 || functions > 200 {
		t.Error("want 1 to 200: see node.Handle")
	}
}
