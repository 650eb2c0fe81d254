package docs

import (
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/slow"
	"github.com/peercache/peercache/tests/tools/testutil"
)

// readmeApplication is what the README leaves to its reader. Its page answers when the test enters a line.
const readmeApplication = `
func query(context.Context, int64) (string, error) { return "Ada", nil }

func init() {
	http.HandleFunc("/ping", func(http.ResponseWriter, *http.Request) {})
	http.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Println("the request has begun")
		fmt.Scanln()
		fmt.Fprint(w, "the page")
	})
}
`

// buildReadmeService pastes all Go blocks of the README into one function.
func buildReadmeService(t *testing.T, addr string) string {
	t.Helper()
	body := ""
	for _, block := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, "../../README.md"), -1) {
		if !usesGoRedis(block[1]) {
			body += block[1]
		}
	}
	body = strings.NewReplacer(`":8080"`, `"`+addr+`"`, "// your query", "= query //").Replace(body)
	source := withImports("func main() {\n" + body + "}\n" + readmeApplication)
	page := filepath.Join(t.TempDir(), "README.md")
	if err := os.WriteFile(page, []byte("```go\npackage main"+strings.TrimPrefix(source, "package doc")+"```"), 0o600); err != nil {
		t.Fatal(err)
	}
	return buildProgram(t, page)
}

func TestReadmeServiceLeaves(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	slow.Test(t)
	slow.Programs(t)
	addr := testutil.Loopback(testutil.FreePort(t))
	binary := buildReadmeService(t, addr)

	t.Run("at SIGTERM, after the last request", func(t *testing.T) {
		p := startProgram(t, binary)
		p.expect(t, "cluster: serving")
		httpCall(t, http.MethodGet, "http://"+addr+"/ping")
		request, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer request.Close()
		if _, err := io.WriteString(request, "GET /page HTTP/1.0\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		p.expect(t, "the request has begun")
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		awaitClosed(addr)
		p.enter(t, "")
		if response, err := io.ReadAll(request); !strings.HasSuffix(string(response), "the page") {
			t.Errorf("the request gets %q, %v", response, err)
		}
		p.expect(t, "cluster: left")
		if err := p.cmd.Wait(); err != nil {
			t.Error(err)
		}
	})

	t.Run("if its port is taken", func(t *testing.T) {
		taken, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer taken.Close()
		p := startProgram(t, binary)
		p.expect(t, "address already in use", "cluster: left")
		_ = p.cmd.Wait() // any status will do
	})
}

// awaitClosed returns when a program no longer listens, which is at the latest when startProgram kills it.
func awaitClosed(addr string) {
	for {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		_ = c.Close()
		time.Sleep(10 * time.Millisecond)
	}
}
