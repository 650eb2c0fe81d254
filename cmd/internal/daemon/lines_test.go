//go:build long

package daemon

import (
	"bytes"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/internal/config/settings"
)

const unshown = "Mark5wR1dYc"

// runOns are what systemd adds to a value that lacks its closing quote, or ends with a backslash.
var runOns = []string{
	"\n\n# The secret\nPEERCACHE_SECRET=" + unshown + "\n",
	"\r\n#PEERCACHE_SECRET=" + unshown,
	"PEERCACHE_SECRET=" + unshown,
	" PEERCACHE_SECRET=" + unshown,
	"\nOTHER_PASSWORD=" + unshown + "\n",
	"\n# it was " + unshown + "\n",
}

func TestMissingQuoteShowsNoLaterLine(t *testing.T) {
	for _, o := range Peercache.options() {
		for _, first := range []string{"", "x", "a*=b", o.Default} {
			for _, rest := range runOns {
				_, asVariable := Peercache.parseConfig(nil, variables(o.Variable(), first+rest))
				_, asFlag := Peercache.parseConfig([]string{"-" + o.Flag + "=" + first + rest}, variables())
				for from, err := range map[string]error{o.Variable(): asVariable, "-" + o.Flag: asFlag} {
					if err == nil || !strings.HasPrefix(err.Error(), from) || strings.Contains(err.Error(), unshown) {
						t.Errorf("%s is %q: error %v", from, first+rest, err)
					}
				}
			}
		}
	}
}

// Otherwise the node would run without the settings that the password has taken in.
func TestMissingQuoteOfASecretIsRefused(t *testing.T) {
	for _, name := range Peercache.secretVariables() {
		_, err := Peercache.parseConfig(nil, variables(name, unshown+runOns[0]))
		if err == nil || !strings.HasPrefix(err.Error(), name+": ") || strings.Contains(err.Error(), unshown) {
			t.Errorf("%s: error %v", name, err)
		}
	}
}

func TestCommandsShowNoLaterLine(t *testing.T) {
	for _, c := range [][2]string{
		{"health", httpVariable},
		{"status", httpVariable},
		{"status", tokenVariable + "_FILE"},
		{"caches", "PEERCACHE_JOIN"},
		{"caches", "PEERCACHE_CLUSTER"},
		{"caches", "PEERCACHE_SECRET_FILE"},
	} {
		var out bytes.Buffer
		env := variables(c[1], "x"+runOns[0], httpVariable, "127.0.0.1:0", "PEERCACHE_JOIN", "127.0.0.1:0")
		status := Peercache.run(c[:1], env, &out, &out, nil)
		if status == exitOK || !strings.Contains(out.String(), "closing quote") || strings.Contains(out.String(), unshown) {
			t.Errorf("%q: exit status %d, %s", c, status, &out)
		}
	}
}

func TestListsMayHaveSeveralLines(t *testing.T) {
	c, err := Peercache.parseConfig(nil, variables(
		"PEERCACHE_REDIS", "0", "PEERCACHE_REDIS_CACHE", "a*=one\n#b*=two\n", "PEERCACHE_JOIN", "[\n \"a\",\n \"b\"\n]",
		"PEERCACHE_ZONE", ",\n z", "PEERCACHE_MEMORY", "\n1GiB\n", settings.SecretVariable, "NEW=\nOLD=",
	))
	if err != nil || len(c.redis.patterns) != 2 || !slices.Equal(c.Join, []string{"a", "b"}) || c.Zone != "z" || c.Memory != 1<<30 {
		t.Errorf("%+v, error %v", c, err)
	}
}

func TestWarningsOfValues(t *testing.T) {
	for pair, want := range map[string]string{
		passwordVariable + "=" + unshown + " # since May": "a comment",
		passwordVariable + "=" + unshown + "# since May":  "a comment",
		passwordVariable + "=" + unshown + "\t#May":       "a comment",
		"PEERCACHE_CLUSTER=shop # " + unshown:             "a comment",
		"TZ=UTC" + runOns[0]:                              "closing quote",
		passwordVariable + "=a#" + unshown:                "",
		"PS1=root # ":                                     "",
	} {
		var log bytes.Buffer
		name, value, _ := strings.Cut(pair, "=")
		Peercache.warnOfVariables(slog.New(slog.NewTextHandler(&log, nil)), []string{pair}, variables(name, value))
		got := log.String()
		if !strings.Contains(got, want) || (got == "") != (want == "") || strings.Contains(got, unshown) {
			t.Errorf("%q: the log is %q, want %q and no value", pair, got, want)
		}
	}
}

func TestCommentInAPasswordFileGetsAWarning(t *testing.T) {
	file := writeFile(t, unshown+" # since May\n")
	cfg, err := Peercache.parseConfig(slices.Concat(freePorts, []string{"-redis", "0", "-" + passwordFlag, file}), variables())
	if err != nil {
		t.Fatal(err)
	}
	var log lockedBuffer
	p, err := start(t.Context(), cfg, cfg.logger(&log))
	if err != nil {
		t.Fatal(err)
	}
	p.leave(t.Context(), cfg)
	if !strings.Contains(log.String(), "a comment") || strings.Contains(log.String(), unshown) {
		t.Errorf("log: %s", log.String())
	}
}
