//go:build long

package docs

import (
	"bufio"
	"context"
	"fmt"
	"go/parser"
	"go/token"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// httpCall makes an HTTP request to a program that may not listen yet, and returns the body.
func httpCall(t *testing.T, method, url string) string {
	t.Helper()
	r, err := http.NewRequest(method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer http.DefaultClient.CloseIdleConnections()
	for range 200 {
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			time.Sleep(50 * time.Millisecond)
			continue
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		if err != nil {
			t.Fatal(err)
		}
		return string(body)
	}
	t.Fatalf("%s does not answer", url)
	return ""
}

// Every Go code block of the documents compiles. The blocks of a document that are no programs are one package
// together, so later ones may use what earlier ones declare. Other tests run those of the README.
func TestDocumentCode(t *testing.T) {
	slow.Programs(t)
	documents, err := filepath.Glob("../../docs/*.md")
	if err != nil || len(documents) == 0 {
		t.Fatalf("%d documents, %v", len(documents), err)
	}
	for _, document := range documents {
		if page := filepath.ToSlash(document); page == frameworksPage || page == databasePage {
			continue
		}
		text, err := os.ReadFile(document)
		if err != nil {
			t.Fatal(err)
		}
		var rest strings.Builder
		for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllSubmatch(text, -1) {
			source := string(block[1])
			switch _, err := parser.ParseFile(token.NewFileSet(), "", "package doc\n"+source, parser.SkipObjectResolution); {
			case usesGoRedis(source):
			case strings.HasPrefix(source, "package "):
				vet(t, document, source)
			case err == nil:
				rest.WriteString(source)
			default: // statements, which may declare their own node
				rest.WriteString("func _(ctx context.Context, stop func(), node *cluster.Node) {{\n" + source + "}}\n")
			}
		}
		if rest.Len() > 0 {
			vet(t, document, withImports(rest.String()))
		}
	}
}

// usesGoRedis reports whether only clients/compat can compile a block, which it does.
func usesGoRedis(source string) bool { return strings.Contains(source, "redis.NewClient") }

// withImports makes a file of declarations, and imports the packages that they name.
func withImports(source string) string {
	imports := ""
	for _, path := range []string{
		"context", "crypto/sha256", "database/sql", "encoding/base64", "errors", "expvar", "fmt", "log", "log/slog", "net", "net/http", "os", "os/signal", "syscall", "slices", "testing", "strings", "time",
		"github.com/peercache/peercache/cluster", "github.com/peercache/peercache/clustertest",
		"github.com/peercache/peercache/metrics", "github.com/peercache/peercache/tracing", "go.opentelemetry.io/otel",
		"github.com/prometheus/client_golang/prometheus", "github.com/prometheus/client_golang/prometheus/promhttp",
		"github.com/peercache/peercache/dashboard", "github.com/peercache/peercache/redisfront", "github.com/peercache/peercache/lock",
		"github.com/peercache/peercache/scsstore", "github.com/peercache/peercache/gorillastore", "github.com/alexedwards/scs/v2",
		"github.com/peercache/peercache/pubsub", "github.com/peercache/peercache/outbox", "github.com/peercache/peercache/local",
		"github.com/peercache/peercache/ratelimit", "database/sql/driver", "google.golang.org/protobuf/proto",
	} {
		if regexp.MustCompile(`\b` + filepath.Base(strings.TrimSuffix(path, "/v2")) + `\.`).MatchString(source) {
			imports += fmt.Sprintf("import %q\n", path)
		}
	}
	return "package doc\n" + imports + source
}

// vet compiles a file and vets it. It has no tests, and "go test" already has what it needs to know of
// the imports. "go vet" would look at all of them again.
func vet(t *testing.T, document, source string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "code.go")
	if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "test", file).CombinedOutput(); err != nil {
		t.Errorf("the code of %s: %v\n%s", document, err, out)
	}
}

// buildProgram builds the first Go program of a document and returns the binary's path.
func buildProgram(t *testing.T, document string) string {
	t.Helper()
	text, err := os.ReadFile(document)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, opened := strings.Cut(string(text), "```go\npackage main\n")
	source, _, closed := strings.Cut(rest, "```")
	if !opened || !closed || !strings.Contains(source, "func main()") {
		t.Fatalf("%s has no program", document)
	}
	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte("package main\n"+source), 0o600); err != nil {
		t.Fatal(err)
	}
	return buildFile(t, file)
}

// buildFile builds a program that has one file, and returns the binary's path.
func buildFile(t *testing.T, file string) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), testutil.Executable("program"))
	if out, err := exec.Command("go", "build", "-o", binary, file).CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", file, err, out)
	}
	return binary
}

// program is a running program whose output a test reads.
type program struct {
	cmd   *exec.Cmd
	input io.Writer
	lines *bufio.Scanner // of standard output and standard error
	last  string         // the line that was expected last
}

// startProgram starts a program. It is killed after a minute, or at the end of the test.
func startProgram(t *testing.T, binary string, args ...string) *program {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HTTP_ADDR=" + os.Getenv("HTTP_ADDR")}
	output, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return &program{cmd: cmd, input: input, lines: bufio.NewScanner(output)}
}

// expect reads the output until each of the texts was seen, in this order.
func (p *program) expect(t *testing.T, texts ...string) {
	t.Helper()
	var output strings.Builder
	for p.lines.Scan() {
		output.WriteString(p.lines.Text() + "\n")
		if strings.Contains(p.lines.Text(), texts[0]) {
			p.last, texts = p.lines.Text(), texts[1:]
		}
		if len(texts) == 0 {
			return
		}
	}
	t.Fatalf("the program ended before it printed %q:\n%s", texts[0], output.String())
}
