package docs

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

// tracedApplication fails if its SDK is lifted, because each SDK merges only resources of its own conventions.
const tracedApplication = `package main

import (
	"context"
	"fmt"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/sdk/resource"
	"go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	semconv "go.opentelemetry.io/otel/semconv/CONVENTIONS"

	"github.com/peercache/peercache/cluster"
	_ "github.com/peercache/peercache/local"
	"github.com/peercache/peercache/tracing"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	ctx := context.Background()
	service := must(resource.Merge(resource.Default(), resource.NewWithAttributes(semconv.SchemaURL)))
	spans := tracetest.NewInMemoryExporter()
	provider := trace.NewTracerProvider(trace.WithResource(service), trace.WithSyncer(spans))
	node := must(cluster.Start(ctx, cluster.Config{Bind: "127.0.0.1:0", Observer: tracing.New(provider)}))
	defer node.Close()
	cache := must(cluster.NewCache(node, "rows", cluster.Options[int]{}))
	must(cache.GetOrLoad(ctx, "1", func(context.Context) (int, error) { return 1, nil }))
	fmt.Printf("v%s has spans: %v\n", otel.Version(), len(spans.GetSpans()) > 0)
}
`

// Each requirement in go.mod is a least version for the application, even if only our tests need it.
// The first version here is the one that we require, and tests/frameworks/tracing has the newest.
func TestApplicationsKeepTheirOpenTelemetry(t *testing.T) {
	slow.Long(t)
	slow.Programs(t)
	top, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	for version, conventions := range map[string]string{"v1.24.0": "v1.24.0", "v1.38.0": "v1.37.0"} {
		app := t.TempDir()
		for name, text := range map[string]string{
			"main.go": strings.Replace(tracedApplication, "CONVENTIONS", conventions, 1),
			"go.mod": fmt.Sprintf("module example.com/app\ngo 1.27.0\nrequire go.opentelemetry.io/otel/sdk %s\n"+
				"require github.com/peercache/peercache v0.0.0\nreplace github.com/peercache/peercache => %q\n", version, top),
			"go.sum": readText(t, "../../go.sum"),
		} {
			if err := os.WriteFile(filepath.Join(app, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		run := exec.Command("go", "run", "-mod=mod", ".")
		run.Dir, run.Env = app, append(os.Environ(), "GOWORK=off")
		out, err := run.CombinedOutput()
		if err != nil || !strings.Contains(string(out), version+" has spans: true") {
			t.Errorf("with %s: %v\n%s", version, err, out)
		}
	}
}
