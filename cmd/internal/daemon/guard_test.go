//go:build long

package daemon

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/testsecret"
)

// ask sends a request with a Host header and a token, and returns the status.
func ask(t *testing.T, s *testNode, path, host, token string) int {
	t.Helper()
	req, err := http.NewRequest(http.MethodGet, s.srv.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = host
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	res, err := s.srv.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()
	return res.StatusCode
}

// A web page whose domain name resolves to this machine cannot use the node.
func TestHostIsChecked(t *testing.T) {
	s := startTestNode(t, "n1")
	for host, want := range map[string]int{
		"evil.example": 403, "evil.example:8080": 403, "localhost.evil.example": 403, "127.0.0.1.evil.example": 403,
		"localhost": 200, "LOCALHOST:8080": 200, "127.0.0.1:1": 200, "[::1]:8080": 200, "[::1]": 200, "10.0.0.1": 200,
	} {
		if got := ask(t, s, "/v1/members", host, ""); got != want {
			t.Errorf("Host %s: %d, want %d", host, got, want)
		}
	}
	if got := ask(t, s, "/healthz", "evil.example", ""); got != 200 {
		t.Errorf("/healthz: %d", got)
	}
}

// A node with a token answers only probes without it, and accepts any host name.
func TestToken(t *testing.T) {
	s := startTestNode(t, "n1")
	token := testsecret.New()
	s.srv.Config.Handler.(*api).token = token
	for given, want := range map[string]int{"": 401, "x": 401, token + "x": 401, token: 200} {
		if got := ask(t, s, "/v1/members", "node.example", given); got != want {
			t.Errorf("with a token of %d bytes: %d, want %d", len(given), got, want)
		}
	}
	r := httptest.NewRequest(http.MethodGet, "/v1/members", nil)
	r.Header.Set("Authorization", "bearer  \uFEFF"+token) // from a file with a byte order mark
	if err := s.srv.Config.Handler.(*api).admit(r); err != nil {
		t.Errorf("as a script may send it: %v", err)
	}
	for _, path := range []string{"/healthz", "/readyz"} {
		if got := ask(t, s, path, "node.example", ""); got != 200 {
			t.Errorf("%s: %d", path, got)
		}
	}
}

func TestReadToken(t *testing.T) {
	token, dir := testsecret.New(), t.TempDir()
	for name, content := range map[string]string{"good": token + "\n", "empty": "\n", "short": "password"} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := config{tokenFile: file, token: "of the environment"}.readToken()
		if (name == "good") != (err == nil && got == token) {
			t.Errorf("%s: error %v", name, err)
		}
		if err != nil && strings.Contains(err.Error(), "password") {
			t.Errorf("the error contains the token: %v", err)
		}
	}
	if got, err := (config{token: token}).readToken(); got != token || err != nil {
		t.Errorf("the token of the environment: error %v", err)
	}
	if got, err := (config{}).readToken(); got != "" || err != nil {
		t.Errorf("without a token: %q, error %v", got, err)
	}
}
