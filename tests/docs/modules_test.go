package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// An application that imports only cluster and local gets these modules into its go.mod, and none for
// Prometheus, OpenTelemetry, GORM, sessions or tests. Think twice before you add one.
func TestModulesOfApplications(t *testing.T) {
	slow.UsesSources(t)
	want := []string{
		"github.com/cespare/xxhash/v2",
		"github.com/google/btree",
		"github.com/hashicorp/errwrap",
		"github.com/hashicorp/go-immutable-radix",
		"github.com/hashicorp/go-metrics",
		"github.com/hashicorp/go-msgpack/v2",
		"github.com/hashicorp/go-multierror",
		"github.com/hashicorp/go-sockaddr",
		"github.com/hashicorp/golang-lru",
		"github.com/hashicorp/golang-lru/v2",
		"github.com/hashicorp/memberlist",
		"github.com/miekg/dns",
		"github.com/peercache/peercache",
		"github.com/sean-/seed",
		"golang.org/x/net",
		"golang.org/x/sync",
		"golang.org/x/sys",
		"golang.org/x/text",
	}
	top, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	app := t.TempDir()
	for name, text := range map[string]string{
		"main.go": "package main\n\nimport _ \"github.com/peercache/peercache/cluster\"\n" +
			"import _ \"github.com/peercache/peercache/local\"\n\nfunc main() {}\n",
		"go.mod": "module example.com/app\n\ngo 1.27.0\n\nrequire github.com/peercache/peercache v0.0.0\n\n" +
			"replace github.com/peercache/peercache => " + top + "\n",
		"go.sum": readText(t, "../../go.sum"), // so that no sum has to be looked up
	} {
		if err := os.WriteFile(filepath.Join(app, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	list := exec.Command("go", "list", "-mod=mod", "-deps", ".") // it completes go.mod
	list.Dir, list.Env = app, append(os.Environ(), "GOWORK=off", "GOOS=linux")
	out, err := list.CombinedOutput()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, out)
	}
	if found := regexp.MustCompile(`(?m)^testing\b.*|.*/simnet$`).FindAll(out, -1); found != nil {
		t.Errorf("the application gets %q, which only tests need", found)
	}
	var got []string
	for _, found := range regexp.MustCompile(`(?m)^(?:require )?\s*([\w.]+\.\w+/\S+) v`).FindAllStringSubmatch(readText(t, filepath.Join(app, "go.mod")), -1) {
		got = append(got, found[1])
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the modules are\n%q, want\n%q", got, want)
	}
}
