//go:build long

package docs

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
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

// readmeApplication is what the README leaves to its reader. Its database has one name, which counts its queries.
// Its page answers when the test enters a line.
const readmeApplication = `
func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func tenantOf(r *http.Request) string { return r.Host }

func sendReport(_ context.Context, hour time.Time) error {
	fmt.Println("the report is sent at minute", hour.Minute())
	return nil
}

func routes(node *cluster.Node, names *local.Cache[int64, string], sessions *scs.SessionManager) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		if err := sessions.RenewToken(r.Context()); err != nil {
			fmt.Fprint(w, err)
			return
		}
		sessions.Put(r.Context(), "user", int64(42))
	})
	mux.HandleFunc("/logout", func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, sessions.Store.(*scsstore.Store).EndSessions(r.Context(), "42"))
	})
	mux.HandleFunc("/name", func(w http.ResponseWriter, r *http.Request) {
		if id := sessions.GetInt64(r.Context(), "user"); id != 0 {
			fmt.Fprint(w, must(names.Get(r.Context(), id)))
		}
	})
	mux.HandleFunc("/rename", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, rename(r.Context(), node, names, 42, "Bob")) })
	mux.HandleFunc("/page", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Println("the request has begun")
		fmt.Scanln()
		fmt.Fprint(w, "the page")
	})
	return mux
}

var db = sql.OpenDB(&database{name: "Ada"})

// database is its own connection, transaction, statement and result.
type database struct {
	name, written string
	queries       int
}

func (d *database) Connect(context.Context) (driver.Conn, error) { return d, nil }
func (d *database) Driver() driver.Driver                        { return nil }
func (d *database) Prepare(string) (driver.Stmt, error)          { return d, nil }
func (d *database) Begin() (driver.Tx, error)                    { return d, nil }
func (d *database) Close() error                                 { return nil }
func (d *database) Rollback() error                              { return nil }
func (d *database) NumInput() int                                { return -1 }
func (d *database) Columns() []string                            { return []string{"name"} }
func (d *database) Query([]driver.Value) (driver.Rows, error)    { return d, nil }

func (d *database) Next(row []driver.Value) error {
	d.queries++
	row[0] = fmt.Sprint(d.name, " from query ", d.queries)
	return nil
}

func (d *database) Exec(args []driver.Value) (driver.Result, error) {
	d.written = args[0].(string)
	return driver.RowsAffected(1), nil
}

func (d *database) Commit() error {
	d.name = d.written
	return nil
}
`

// readmeBlocks returns the README's Go code that follows its first program: the service, and its write.
func readmeBlocks(t *testing.T) (service, write string) {
	t.Helper()
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(readText(t, "../../README.md"), -1)
	if len(blocks) != 4 || !usesGoRedis(blocks[3][1]) {
		t.Fatalf("the README has %d Go blocks: want a program, the service, its write, and go-redis", len(blocks))
	}
	return blocks[1][1], blocks[2][1]
}

// buildReadmeService makes a program of the README's service.
func buildReadmeService(t *testing.T, addr string) string {
	t.Helper()
	service, write := readmeBlocks(t)
	service = strings.Replace(service, `":8080"`, `"`+addr+`"`, 1)
	source := withImports(service + write + readmeApplication)
	page := filepath.Join(t.TempDir(), "README.md")
	if err := os.WriteFile(page, []byte("```go\npackage main"+strings.TrimPrefix(source, "package doc")+"```"), 0o600); err != nil {
		t.Fatal(err)
	}
	return buildProgram(t, page)
}

// The first example runs exactly as a reader pastes it.
func TestReadmeProgram(t *testing.T) {
	slow.Programs(t)
	p := startProgram(t, buildProgram(t, "../../README.md"))
	p.expect(t, "[tea]", "cluster: left")
	if err := p.cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestReadmeService(t *testing.T) {
	testutil.NeedsUnix(t, "signals")
	slow.Programs(t)
	addr := testutil.Loopback(testutil.FreePort(t))
	binary := buildReadmeService(t, addr)

	t.Run("has its features", func(t *testing.T) {
		p := startProgram(t, binary)
		p.expect(t, "the report is sent at minute 0")
		httpCall(t, http.MethodGet, "http://"+addr+"/ping")
		cookies, _ := cookiejar.New(nil) // it never fails
		browser := &http.Client{Jar: cookies}
		defer browser.CloseIdleConnections()
		expect := func(path, want string) {
			t.Helper()
			response, err := browser.Get("http://" + addr + path)
			if err != nil {
				t.Fatal(err)
			}
			defer response.Body.Close()
			if got, err := io.ReadAll(response.Body); string(got) != want {
				t.Fatalf("%s answers %q, %v; want %q", path, got, err, want)
			}
		}
		expect("/login", "")
		expect("/name", "Ada from query 1")
		expect("/name", "Ada from query 1")
		expect("/rename", "<nil>")
		expect("/name", "Bob from query 2")
		expect("/logout", "<nil>")
		for range 100 - 7 { // the rest of the limit
			expect("/name", "")
		}
		expect("/name", "too many requests\n")
		expect("/readyz", "")
		if err := errors.Join(p.cmd.Process.Signal(syscall.SIGTERM), p.cmd.Wait()); err != nil {
			t.Error(err)
		}
	})

	t.Run("leaves at SIGTERM, after the last request", func(t *testing.T) {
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

	t.Run("leaves if its port is taken", func(t *testing.T) {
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
