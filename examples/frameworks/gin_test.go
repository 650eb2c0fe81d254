package frameworks

import (
	"testing"

	"github.com/gin-contrib/sessions"
	"github.com/gin-contrib/sessions/tester"
	"github.com/gin-gonic/gin"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/gorillastore"
)

// These are the tests that gin-contrib runs on each of its own stores.
func TestGinContribAcceptsTheStore(t *testing.T) {
	gin.SetMode(gin.TestMode)
	node := clustertest.Start(t, 1)[0]
	open := func(t *testing.T) sessions.Store {
		store, err := gorillastore.New(node, "sessions", []byte("the key of the cookies"))
		if err != nil {
			t.Fatal(err)
		}
		return ginStore{store}
	}
	tester.GetSet(t, open)
	tester.DeleteKey(t, open)
	tester.Flashes(t, open)
	tester.Clear(t, open)
	tester.Options(t, open)
	tester.Many(t, open)
}
