//go:build long

package daemon

import (
	"bytes"
	"log/slog"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestPatternWithAnOpenQuoteIsRefused(t *testing.T) {
	parse := func(value string) (config, error) {
		return Peercache.parseConfig(nil, variables("PEERCACHE_REDIS", "0", "PEERCACHE_REDIS_CACHE", value))
	}
	for _, value := range []string{
		`"sess:*=logins,keep-deleted=1m`, `'sess:*=logins`, `“sess:*=logins`, `a*=b;"sess:*=logins`, `"sess:*=logins'`,
	} {
		if _, err := parse(value); err == nil || !strings.Contains(err.Error(), "closing quote") {
			t.Errorf("%s: error %v", value, err)
		}
	}
	for value, want := range map[string]string{
		`"sess:*=logins"`: `sess:*`, `["\"sess:*=logins"]`: `"sess:*`, `"a":*=logins`: `"a":*`, `it's*=logins`: `it's*`,
	} {
		if c, err := parse(value); err != nil || c.redis.patterns[0].Match != want {
			t.Errorf("%s: %+v, error %v", value, c.redis.patterns, err)
		}
	}
}

// slipsOf returns the settings of some variables, and the warnings about them.
func slipsOf(t *testing.T, pairs ...string) (config, string) {
	t.Helper()
	c, err := Peercache.parseConfig(nil, variables(pairs...))
	if err != nil {
		t.Fatalf("%q: %v", pairs, err)
	}
	var log bytes.Buffer
	c.warnOfSlips(slog.New(slog.NewTextHandler(&log, nil)))
	return c, log.String()
}

func TestFolderWithAQuoteOrATilde(t *testing.T) {
	const variable = "PEERCACHE_DATA_DIR"
	home := t.TempDir()
	t.Chdir(t.TempDir())
	t.Setenv("HOME", home)
	c, log := slipsOf(t, variable, `"~/v"`, "PEERCACHE_SECRET_FILE", "~/s", "PEERCACHE_REDIS", "unix:~/r.sock")
	if c.DataDir != home+"/v" || c.secretFile != home+"/s" || c.redis.addr != "unix:"+home+"/r.sock" || log != "" {
		t.Errorf("the paths are %q, %q and %q, and the log is %q", c.DataDir, c.secretFile, c.redis.addr, log)
	}
	t.Setenv("HOME", "")
	for value, want := range map[string]string{`"v`: "closing quote", "~/v": "home folder"} {
		if _, err := Peercache.parseConfig(nil, variables(variable, value)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v", value, err)
		}
	}

	// An earlier version has made these folders.
	for value, want := range map[string]string{`"v`: "quote at only one end", "~/v": "a folder named ~"} {
		if err := os.MkdirAll(value, 0o700); err != nil {
			t.Fatal(err)
		}
		if c, log := slipsOf(t, variable, value); c.DataDir != value || !strings.Contains(log, want) {
			t.Errorf("%s: the folder is %q, and the log is %q", value, c.DataDir, log)
		}
	}
}

func TestLoneQuoteGetsAWarning(t *testing.T) {
	for _, name := range []string{"PEERCACHE_CLUSTER", "PEERCACHE_ZONE", passwordVariable} {
		for value, warns := range map[string]bool{`"` + unshown: true, unshown + `'`: true, `"` + unshown + `"`: false, unshown + "'s": false} {
			_, log := slipsOf(t, name, value)
			if strings.Contains(log, "setting="+name) != warns || strings.Contains(log, unshown) {
				t.Errorf("%s=%s: the log is %q", name, value, log)
			}
		}
	}
}

func TestDataSettingsWithoutAFolder(t *testing.T) {
	p := startRun(t, "-data-override", "5f0c1e77a2b94d30")
	p.signals <- syscall.SIGTERM
	<-p.status
	for _, want := range []string{"no effect without -data-dir", "setting=-data-override"} {
		if !strings.Contains(p.log.String(), want) {
			t.Errorf("want %q in:\n%s", want, p.log.String())
		}
	}
	if _, log := slipsOf(t, "PEERCACHE_DATA_OVERRIDE", "5f0c1e77a2b94d30", "PEERCACHE_DATA_DIR", "data"); log != "" {
		t.Errorf("with a folder the log is %q", log)
	}
}

// An upgrade of the Debian package keeps the installed settings, which may have the variable of a removed one.
func TestRemovedVariableIsIgnored(t *testing.T) {
	env := variables("PEERCACHE_DATA_TRUST", "15m")
	if _, err := Peercache.parseConfig(nil, env); err != nil {
		t.Errorf("with the variable: %v", err)
	}
	var log bytes.Buffer
	Peercache.warnOfVariables(slog.New(slog.NewTextHandler(&log, nil)), []string{"PEERCACHE_DATA_TRUST=15m"}, env)
	if !strings.Contains(log.String(), "an unknown variable is ignored") || !strings.Contains(log.String(), "variable=PEERCACHE_DATA_TRUST") {
		t.Errorf("the log is %q", &log)
	}
}

func TestStatusOfAStartingNode(t *testing.T) {
	starting := httptest.NewServer(new(startingHandler))
	defer starting.Close()
	got := runs(t, exitFailed, "the node is starting, and has no status yet", variables(), "status", "-http", starting.URL)
	if strings.ContainsAny(got, "{}") {
		t.Errorf("it prints JSON: %s", got)
	}
}
