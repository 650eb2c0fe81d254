package daemon

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/peercache/peercache/health"
)

func TestStatusAsAMonitoringPlugin(t *testing.T) {
	for level, status := range map[health.Level]int{health.Green: 0, health.Busy: 0, health.Amber: 1, health.Red: 2, health.Unknown: 3} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusOK, health.Verdict{Level: level, Conditions: []health.Condition{{Title: "a|b"}}})
		}))
		asJSON := `{"level":"` + string(level)
		runs(t, status, "PEERCACHE "+pluginWords[status]+" - a/b\n", variables(), "status", "-check", "-http", node.URL)
		runs(t, status, asJSON, variables(), "status", "-check", "-json", "-http", node.URL)
		runs(t, exitOK, asJSON, variables(), "status", "-json", "-http", node.URL)
		node.Close()
	}
}

func TestStatusWithoutAVerdict(t *testing.T) {
	older := httptest.NewServer(http.NotFoundHandler())
	defer older.Close()
	runs(t, 3, "PEERCACHE UNKNOWN - "+older.Listener.Addr().String()+" has no verdict", variables(), "status", "-check", "-http", older.URL)
	runs(t, 3, `"level":"unknown"`, variables(), "status", "-check", "-json", "-http", older.URL)
	runs(t, exitFailed, "has no verdict", variables(), "status", "-json", "-http", older.URL)
	runs(t, 3, "-x", variables(), "status", "-http", older.URL, "-x", "-check")
	runs(t, 3, "-watch", variables(), "status", "-http", older.URL, "-watch", "-check")
}

func TestStatusHasTheVerdictOfANode(t *testing.T) {
	s := startTestNode(t, "n1")
	runs(t, 1, `"name":"entries_without_backup"`, variables(), "status", "-check", "-json", "-http", s.srv.URL)
}

func TestCheckNamesEarlierTrouble(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer(w, http.StatusOK, health.Verdict{Level: health.Green, Earlier: []health.Condition{{Title: "c had been dropped"}}})
	}))
	defer node.Close()
	runs(t, 0, "PEERCACHE OK - No trouble now. Earlier: c had been dropped\n", variables(), "status", "-check", "-http", node.URL)
}
