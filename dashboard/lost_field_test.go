package dashboard

import (
	"context"
	"log/slog"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/browser"
	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// storeLogins fills a cache that loses a field, and one that keeps it.
func storeLogins(t testing.TB, n *cluster.Node) {
	type login struct {
		Password string `json:"-"`
	}
	for name, codec := range map[string]cluster.Codec[login]{"loses": nil, "keeps": cluster.AllFields[login]()} {
		c := harness.Open(t, n, name, cluster.Options[login]{Codec: codec})
		if err := c.Set(context.Background(), "ada", login{}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestLostFieldIsNamed(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes := harness.StartNodes(t, 2, func(c *cluster.Config) { c.Logger = slog.New(slog.NewTextHandler(log, nil)) })
		New(nodes[0], Options{})
		storeLogins(t, nodes[0])
		storeLogins(t, nodes[0])
		if _, err := cluster.NewCache(nodes[0], "loses", cluster.Options[[]byte]{}); err != nil { // as a tool does
			t.Fatal(err)
		}
		s := await(t, New(nodes[1], Options{}).(*dashboard), "the warning", func(s *state) bool { return len(s.Table) == 2 && s.Table[1].Warning != "" })
		logged, _ := os.ReadFile(log.Name())
		for _, text := range []string{s.String(), string(logged)} {
			if strings.Count(text, "Password") != 1 || !strings.Contains(text, "cluster.AllFields") {
				t.Errorf("want the field once, and the cure, in:\n%s", text)
			}
		}
	})
}

func TestLostFieldInBrowser(t *testing.T) {
	slow.Long(t)
	slow.Programs(t)
	n := clustertest.Start(t, 1)[0]
	server := httptest.NewServer(New(n, Options{}))
	defer server.Close()
	storeLogins(t, n)
	b := browser.Start(t)
	b.Open(server.URL + "/")
	b.Await(time.Minute, `[...document.querySelectorAll('#table tbody th')].some(e => /^loses.*Password.*AllFields/s.test(e.innerText))`)
}
