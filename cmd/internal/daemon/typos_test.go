//go:build long

package daemon

import (
	"bytes"
	"log/slog"
	"os"
	"strings"
	"testing"
)

func TestUnknownVariables(t *testing.T) {
	const value = "Mark5wR1dYc"
	for pair, nearest := range map[string]string{
		"PEERCACHE_MEMROY=" + value:         "PEERCACHE_MEMORY",
		"PEERCACHE_SECRETS=" + value:        "PEERCACHE_SECRET",
		"PEERCACHE_NEARTTL=" + value:        "PEERCACHE_NEAR_TTL",
		"peercache_log-level=" + value:      "PEERCACHE_LOG_LEVEL",
		"PEERCAHCE_JOIN=" + value:           "PEERCACHE_JOIN",
		"PEER_CACHE_JOIN=" + value:          "PEERCACHE_JOIN",
		"\uFEFFPEERCACHE_NAME=" + value:     "PEERCACHE_NAME",
		"PEERCACHE_SECRET " + value + "=x":  "PEERCACHE_SECRET",
		"PEERCACHE_MEMORY=1g":               "",
		"PEERCACHE_HTTP_TOKEN=" + value:     "",
		"PEERCACHE_EMPTY=":                  "",
		"MEMCACHE_HOST=a":                   "",
		"PEERCACHE_SERVICE_HOST=10.0.0.1":   "",
		"PEERCACHE_SERVICE_PORT=80":         "",
		"PEERCACHE_SERVICE_PORT_HTTP=80":    "",
		"PEERCACHE_PORT=tcp://10.0.0.1:80":  "",
		"PEERCACHE_PORT_80_TCP=tcp://a:80":  "",
		"PEERCACHE_PORT_80_TCP_PORT=80":     "",
		"PEERCACHE_PEERS_PORT_1_UDP_ADDR=a": "",
	} {
		var log bytes.Buffer
		name, v, _ := strings.Cut(pair, "=")
		DemoNode.warnOfVariables(slog.New(slog.NewTextHandler(&log, nil)), []string{pair}, variables(name, v))
		_, got, _ := strings.Cut(strings.TrimSpace(log.String()), " nearest=")
		if got != nearest || strings.Contains(log.String(), value) {
			t.Errorf("%q: the log is %q, want the nearest name %q and no value", name, log.String(), nearest)
		}
	}
}

// The warnings come before the start, because they may explain why it fails.
func TestWarningsComeBeforeTheStart(t *testing.T) {
	t.Setenv("PEERCACHE_MEMROY", "1g")
	var log bytes.Buffer
	status := DemoNode.run(append(freePorts, "-memory", "512", "-cluster", `"shop"`, "-name", "$(POD_NAME)"), os.Getenv, &log, &log, nil)
	for _, want := range []string{"variable=PEERCACHE_MEMROY", "quotes or spaces", "not expanded", "at least", "unless it has a unit"} {
		if status != exitFailed || !strings.Contains(log.String(), want) {
			t.Errorf("exit status %d, want %q in:\n%s", status, want, log.String())
		}
	}
}
