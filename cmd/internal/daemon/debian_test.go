//go:build long

package daemon

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestCommandsFindThePackagesNode(t *testing.T) {
	node := startRun(t)
	defer node.ends(exitOK)
	defer func() { node.signals <- syscall.SIGTERM }()
	application := httptest.NewServer(http.NotFoundHandler())
	defer application.Close()
	const nobody, shipped = "127.0.0.1:0", "shipped:1"
	settings := writeFile(t, "#PEERCACHE_HTTP=old:1\nPEERCACHE_HTTP=\"changed:1\"\nPEERCACHE_HTTP_TOKEN=token\n")
	missing, unreadable := filepath.Join(t.TempDir(), "none"), t.TempDir() // root can read every file, but no folder
	for name, c := range map[string]struct {
		usual, settings string
		args, env       []string
		at, token       string
	}{
		"root":                   {usual: nobody, settings: settings, at: "changed:1", token: "token"},
		"another user":           {usual: nobody, settings: unreadable, at: shipped},
		"beside an application":  {usual: application.URL, settings: settings, at: "changed:1", token: "token"},
		"beside another node":    {usual: node.http, settings: settings},
		"without the package":    {usual: nobody, settings: missing},
		"with the flag":          {usual: nobody, settings: settings, args: []string{"-watch", "--http=other:1"}},
		"with a URL":             {usual: nobody, settings: settings, args: []string{"http://other:1"}},
		"with the variable":      {usual: nobody, settings: settings, env: []string{httpVariable, "other:1"}, at: "other:1"},
		"with a token of theirs": {usual: nobody, settings: settings, env: []string{tokenVariable, "own"}, at: "changed:1", token: "own"},
	} {
		in := installation{usual: c.usual, settings: c.settings, shipped: shipped}
		env := in.variables(t.Context(), c.args, variables(c.env...))
		if at, token := env(httpVariable), env(tokenVariable); at != c.at || token != c.token {
			t.Errorf("%s: the address is %q and the token %q, want %q and %q", name, at, token, c.at, c.token)
		}
	}
}

func TestPackageShipsTheAddressThatCommandsAsk(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/debian/settings")
	if got := assignments(string(text))[httpVariable]; err != nil || got != debian.shipped {
		t.Errorf("the settings have %q, error %v, want %q", got, err, debian.shipped)
	}
}
