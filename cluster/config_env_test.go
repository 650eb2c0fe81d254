package cluster

import (
	"bytes"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// fromVariables calls ConfigFromEnv with only these variables, which lack their prefix. It also returns the log.
func fromVariables(t *testing.T, assignments ...string) (Config, string, error) {
	t.Helper()
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "PEERCACHE_") {
			t.Setenv(name, "")
		}
	}
	for _, pair := range assignments {
		name, value, _ := strings.Cut(pair, "=")
		t.Setenv("PEERCACHE_"+name, value)
	}
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged) // where slog.Default writes
	c, err := ConfigFromEnv()
	return c, logged.String(), err
}

func TestConfigFromEnv(t *testing.T) {
	const current, old = "2UTMuXNGrvWHkR59o+CWIhs5pnxFv0ynJsklTEuHOxQ=", "2XzgK5IyohN2Pdtx+gwSU+uks5Xp5p10ejW5jXYmNCE="
	file := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(file, []byte("\uFEFF"+current+"\r\n"+old+" # until May\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		variables []string
		want      Config
	}{
		{nil, Config{}},
		{[]string{"MEMORY= ", "BACKUPS=", "SECRET=\r"}, Config{}},
		{[]string{"BACKUPS=0", "NEAR_TTL=off", "PEER=7947"}, Config{Backups: -1, NearTTL: -1, Peer: "127.0.0.1:7947"}},
		{[]string{"BIND=:7946", "PEER=7947", "JOIN=a, b:1\r"}, Config{Bind: ":7946", Peer: ":7947", Join: []string{"a", "b:1"}}},
		{[]string{"BACKUPS=2", `MEMORY="1Gi"`, "CLIENT=yes"}, Config{Backups: 2, Memory: 1 << 30, Client: true}},
		{[]string{"SECRET=" + current + "," + old}, Config{Secret: current, OldSecrets: []string{old}}},
		{[]string{"SECRET_FILE=" + file}, Config{Secret: current, OldSecrets: []string{old}}},
	} {
		c.want.Logger = slog.Default()
		if got, _, err := fromVariables(t, c.variables...); err != nil || !reflect.DeepEqual(got, c.want) {
			t.Errorf("%q: %+v, error %v", c.variables, got, err)
		}
	}
}

func TestConfigFromEnvNamesTheWrongVariable(t *testing.T) {
	for want, variables := range map[string][]string{
		`PEERCACHE_BACKUPS "5": want a number from 0 to 4`: {"BACKUPS=5"},
		"PEERCACHE_SECRET: the secret":                     {"SECRET=hidden"},
		"PEERCACHE_SECRET: the value contains another":     {"SECRET=hidden\nPEERCACHE_JOIN=a"},
		"PEERCACHE_NAME: the value contains another":       {"NAME=a\nPEERCACHE_SECRET=hidden"},
		"PEERCACHE_SECRET_FILE: open":                      {"SECRET_FILE=missing"},
		"PEERCACHE_SECRET and PEERCACHE_SECRET_FILE":       {"SECRET=hidden", "SECRET_FILE=a"},
	} {
		_, logged, err := fromVariables(t, variables...)
		if err == nil || !strings.HasPrefix(err.Error(), "cluster: "+want) || strings.Contains(err.Error()+logged, "hidden") {
			t.Errorf("%q: error %v, log %q, want %q and no secret", variables, err, logged, want)
		}
	}
}

func TestConfigFromEnvWarns(t *testing.T) {
	for variable, want := range map[string]string{
		"JOIN=a":              "",
		"HTTP=a":              "variable=PEERCACHE_HTTP\n",
		"JION=a":              "variable=PEERCACHE_JION nearest=PEERCACHE_JOIN",
		"BIND=127.0.0.1:7946": "PEERCACHE_JOIN is not set",
		"JOIN= , ":            "PEERCACHE_JOIN is not set",
		`CLUSTER="shop`:       "a quote at only one end",
		"NAME=$(POD)":         "not expanded",
	} {
		_, logged, err := fromVariables(t, variable)
		if err != nil || !strings.Contains(logged, want) || want == "" && logged != "" {
			t.Errorf("%s: error %v, log %q, want %q", variable, err, logged, want)
		}
	}
}
