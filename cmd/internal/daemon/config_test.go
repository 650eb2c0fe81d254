//go:build long

package daemon

import (
	"bytes"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/config/typed"
)

// variables returns an environment with pairs of names and values.
func variables(pairs ...string) func(string) string {
	return func(name string) string {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1]
			}
		}
		return ""
	}
}

func TestParseConfig(t *testing.T) {
	defaults := config{
		Config: cluster.Config{
			Backups: cluster.DefaultBackups, Bind: "127.0.0.1:7946", Join: []string{}, Memory: 256 << 20,
			MinMembers: 1, DataWait: time.Minute, DataMaxAge: 24 * time.Hour,
		},
		http: "127.0.0.1:8080", leaveTimeout: 10 * time.Second, logLevel: slog.LevelInfo,
	}
	all := config{
		Config: cluster.Config{
			Name: "n1", Cluster: "shop", Bind: "10.0.0.1:1", Peer: "[::1]:2", Join: []string{"a", "b:4", "[::1]:5", "::1"},
			Backups: -1, Memory: 1 << 30, NearTTL: -1, MinMembers: 2, RequestTimeout: 5 * time.Second, DataDir: "d", DataWait: time.Second, DataMaxAge: time.Hour, DataOverride: "1f",
		},
		http: ":3", secretFile: "s", leaveTimeout: time.Minute, logLevel: slog.LevelDebug, logJSON: true,
	}
	withSecret := defaults
	withSecret.secret = "from the environment"
	patient, impatient := defaults, defaults
	patient.Patience, impatient.Patience = time.Minute, -1
	withFile := defaults
	withFile.secretFile = "f"
	for name, c := range map[string]struct {
		args []string
		env  func(string) string
		want config
	}{
		"default": {nil, variables(), defaults},
		"flags": {[]string{
			"-name", "n1", "-cluster", "shop", "-bind=10.0.0.1:1", "--peer", "[::1]:2", "-http", ":3", "-join", "a, b:4,,[::1]:5,::1,", "-secret-file", "s", "-backups", "0",
			"-memory", "1GiB", "-near-ttl", "0", "-min-members", "2", "-request-timeout", "5s", "-leave-timeout", "1m", "-log-level", "DEBUG", "-log-format", "json",
			"-data-dir", "d", "-data-wait", "1s", "-data-max-age", "1h", "-data-override", "1f",
		}, variables(), all},
		"environment": {nil, variables("PEERCACHE_NAME", "n1", "PEERCACHE_CLUSTER", "shop", "PEERCACHE_BIND", "10.0.0.1:1", "PEERCACHE_PEER", "[::1]:2", "PEERCACHE_HTTP", ":3",
			"PEERCACHE_JOIN", "a,b:4,[::1]:5,::1", "PEERCACHE_SECRET_FILE", "s", "PEERCACHE_BACKUPS", "0", "PEERCACHE_MEMORY", "1GiB",
			"PEERCACHE_DATA_DIR", "d", "PEERCACHE_DATA_WAIT", "1s", "PEERCACHE_DATA_MAX_AGE", "1h", "PEERCACHE_DATA_OVERRIDE", "1f",
			"PEERCACHE_NEAR_TTL", "0s", "PEERCACHE_MIN_MEMBERS", "2", "PEERCACHE_REQUEST_TIMEOUT", "5000ms", "PEERCACHE_LEAVE_TIMEOUT", "60s", "PEERCACHE_LOG_LEVEL", "debug", "PEERCACHE_LOG_FORMAT", "json"), all},
		"a flag wins": {
			[]string{"-bind", "127.0.0.1:7946", "-join", "", "-near-ttl", ""},
			variables("PEERCACHE_BIND", "nonsense", "PEERCACHE_JOIN", "x", "PEERCACHE_NEAR_TTL", "1s"), defaults,
		},
		"patience":                  {[]string{"-patience", "1min"}, variables(), patient},
		"no patience":               {nil, variables("PEERCACHE_PATIENCE", "off"), impatient},
		"secret":                    {nil, variables("PEERCACHE_SECRET", "from the environment"), withSecret},
		"a file wins over a secret": {[]string{"-secret-file", "f"}, variables("PEERCACHE_SECRET", "x", "PEERCACHE_SECRET_FILE", "y"), withFile},
	} {
		t.Run(name, func(t *testing.T) {
			if got, err := DemoNode.parseConfig(c.args, c.env); err != nil || !reflect.DeepEqual(got, c.want) {
				t.Errorf("%+v, error %v, want %+v", got, err, c.want)
			}
		})
	}
}

// A bad value gives one line of error and the exit status 2. The line names the flag, its
// value and the allowed values.
func TestBadFlags(t *testing.T) {
	for _, c := range []struct {
		args []string
		env  func(string) string
		want []string
	}{
		{[]string{"-x"}, nil, []string{"-x", "-h lists the flags"}},
		{[]string{"extra"}, nil, []string{"argument 1 is not a flag"}},
		{[]string{"-bind"}, nil, []string{"-bind"}},
		{[]string{"-bind", "127.0.0.1"}, nil, []string{`-bind "127.0.0.1"`, "want host:port"}},
		{[]string{"-bind", "127.0.0.1:65536"}, nil, []string{`-bind "127.0.0.1:65536"`, "want host:port"}},
		{[]string{"-bind", ""}, nil, []string{`-bind ""`, "want host:port"}},
		{[]string{"-peer", "a:b:c"}, nil, []string{`-peer "a:b:c"`, "want host:port"}},
		{[]string{"-http", "127.0.0.1:http"}, nil, []string{`-http "127.0.0.1:http"`, "want host:port"}},
		{[]string{"-backups", "5"}, nil, []string{`-backups "5"`, "from 0 to 4"}},
		{[]string{"-backups", "-1"}, nil, []string{`-backups "-1"`, "from 0 to 4"}},
		{[]string{"-backups", "x"}, nil, []string{`-backups "x"`, "from 0 to 4"}},
		{[]string{"-memory", "lots"}, nil, []string{`-memory "lots"`, "like 256MiB"}},
		{[]string{"-near-ttl", "31s"}, nil, []string{`-near-ttl "31s"`, "to 30s"}},
		{[]string{"-near-ttl", "5"}, nil, []string{`-near-ttl "5"`, "want a duration"}},
		{[]string{"-fence", "-1"}, nil, []string{`-fence "-1"`, "to 1024"}},
		{[]string{"-min-members", "0"}, nil, []string{`-min-members "0"`, "from 1"}},
		{[]string{"-fence", "two"}, nil, []string{`-fence "two"`, "from 0"}},
		{[]string{"-request-timeout", "soon"}, nil, []string{`-request-timeout "soon"`, "like 5s"}},
		{[]string{"-leave-timeout", "0"}, nil, []string{`-leave-timeout "0"`, "want a duration"}},
		{[]string{"-log-level", "loud"}, nil, []string{`-log-level "loud"`, "unknown name"}},
		{[]string{"-log-format", "xml"}, nil, []string{`-log-format "xml"`, "text or json"}},
		{nil, variables("PEERCACHE_MEMORY", "0"), []string{`PEERCACHE_MEMORY "0"`, "above zero"}},
		{nil, variables("PEERCACHE_SECRET", "x", "PEERCACHE_SECRET_FILE", "y"), []string{"PEERCACHE_SECRET", "PEERCACHE_SECRET_FILE", "want one"}},
	} {
		if c.env == nil {
			c.env = variables()
		}
		var stdout, stderr bytes.Buffer
		status := DemoNode.run(c.args, c.env, &stdout, &stderr, nil)
		line := stderr.String()
		if status != exitUsage || stdout.Len() > 0 || strings.Count(line, "\n") != 1 || !strings.HasPrefix(line, "demo-node: ") {
			t.Errorf("%v: exit status %d, stdout %q, stderr %q", c.args, status, stdout.String(), line)
		}
		for _, want := range c.want {
			if !strings.Contains(line, want) {
				t.Errorf("%v: the error %q does not contain %q", c.args, line, want)
			}
		}
	}
}

func TestHelp(t *testing.T) {
	for _, arg := range []string{"-h", "--help"} {
		var stdout, stderr bytes.Buffer
		if status := DemoNode.run([]string{arg}, variables("PEERCACHE_BIND", "nonsense"), &stdout, &stderr, nil); status != exitOK || stderr.Len() > 0 {
			t.Errorf("%s: exit status %d, stderr %q", arg, status, stderr.String())
		}
		for _, o := range new(config).options() {
			if !strings.Contains(stdout.String(), "-"+o.Flag+" ") || !strings.Contains(stdout.String(), o.Variable()+" ") {
				t.Errorf("%s does not name -%s and %s", arg, o.Flag, o.Variable())
			}
		}
	}
}

func TestVersion(t *testing.T) {
	var stdout, stderr bytes.Buffer
	status := DemoNode.run([]string{"-version"}, variables("PEERCACHE_BIND", "nonsense"), &stdout, &stderr, nil)
	fields := strings.Fields(stdout.String())
	if status != exitOK || stderr.Len() > 0 || len(fields) < 3 || fields[0] != "demo-node" || fields[2] != runtime.Version() {
		t.Errorf("exit status %d, stdout %q, stderr %q", status, stdout.String(), stderr.String())
	}
}

func TestParseSize(t *testing.T) {
	for s, want := range map[string]int64{
		"1": 1, "7b": 7, "256MiB": 256 << 20, "256 mib": 256 << 20, "1GiB": 1 << 30, "2TiB": 2 << 40, "3KiB": 3 << 10,
		"500MB": 500e6, "1kB": 1000, "1gb": 1e9, "1TB": 1e12, "1.5GiB": 3 << 29, "010": 10, "9223372036854775807": 1<<63 - 1,
	} {
		if got, err := typed.Size(s); err != nil || got != want {
			t.Errorf("%q: %d, error %v, want %d", s, got, err, want)
		}
	}
	for _, s := range []string{
		"", "0", "-1", "MiB", "1.5.5GiB", "0.5", "1bb", "1 2MiB", "9223372036854775808", "9007199254740993KiB", "16777216TiB", "1e99", "0x10", " 1",
	} {
		if got, err := typed.Size(s); err == nil {
			t.Errorf("%q: %d", s, got)
		}
	}
}

func TestLoggerFormats(t *testing.T) {
	for format, want := range map[string]string{"json": `"msg":"m","node":"n1"`, "text": "msg=m node=n1"} {
		c, err := DemoNode.parseConfig([]string{"-name", "n1", "-log-format", format}, variables())
		if err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		c.logger(&out).Info("m")
		c.logger(&out).Debug("not this")
		if !strings.Contains(out.String(), want) || strings.Contains(out.String(), "not this") {
			t.Errorf("%s: %s", format, out.String())
		}
	}
}
