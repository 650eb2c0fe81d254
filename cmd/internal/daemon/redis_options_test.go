//go:build long

package daemon

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestRedisAddresses(t *testing.T) {
	for want, forms := range map[string][]string{
		"":                 {"", "off", "None", " false "},
		":7000":            {":7000", "redis://:7000"},
		"127.0.0.1:0":      {"0", "127.0.0.1:0"},
		"127.0.0.1:7000":   {"7000", `"127.0.0.1:7000"`, "\uFEFF127.0.0.1:7000\r", "redis://127.0.0.1:7000", "REDIS://127.0.0.1:7000/", "tcp://127.0.0.1:7000"},
		"localhost:6379":   {"localhost", "localhost:6379", "redis://localhost", "redis://localhost:6379/2"},
		"[::1]:6379":       {"::1", "[::1]", "[::1]:6379", "redis://[::1]"},
		"unix:/run/x.sock": {"/run/x.sock", "unix:/run/x.sock", "unix:///run/x.sock", "redis+unix:///run/x.sock"},
		"unix:/a@b/c d":    {"/a@b/c d", "unix:/a@b/c d", "unix:///a@b/c d"},
		"unix:x.sock":      {"x.sock", "unix:x.sock"},
		"unix:./x":         {"./x"},
	} {
		for _, form := range forms {
			if c, err := Peercache.parseConfig([]string{"-redis", form}, variables()); err != nil || c.redis.addr != want {
				t.Errorf("%q: %q, error %v, want %q", form, c.redis.addr, err, want)
			}
		}
	}
}

func TestPatternLists(t *testing.T) {
	want := []string{"a:*=one,keep-deleted=1m", ":1:b*=two"}
	for _, list := range []string{
		"A;B", "A; B;", "A,B", "A, B", "A B", "A\nB\n", "A\rB\r", "A\r\n\r\nB\r\n", `"A;B"`, `"A" "B"`, "'A'\n'B'", `["A", "B"]`, `'["A","B"]'`, "\uFEFFA;B",
	} {
		list = strings.NewReplacer("A", want[0], "B", want[1]).Replace(list)
		if got := splitPatterns(list); !slices.Equal(got, want) {
			t.Errorf("%q: %q", list, got)
		}
	}
	c, err := Peercache.parseConfig([]string{"-redis", "0", "-redis-cache", "a b;,*=one", "-redis-cache", "c*=two;d e*=three"}, variables("PEERCACHE_REDIS_CACHE", "x*=y"))
	var got []string
	for _, p := range c.redis.patterns {
		got = append(got, p.Match)
	}
	if want := []string{"a b;,*", "c*", "d e*"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, error %v, want %q", got, err, want)
	}
}

func TestLeaveWithStdinNeedsNoValue(t *testing.T) {
	for args, want := range map[string]bool{
		"-leave-with-stdin": true, "--leave-with-stdin -http off": true, "-leave-with-stdin true -http off": true, "-leave-with-stdin=1": true,
		"-leave-with-stdin no": false, "-http off": false,
	} {
		if c, err := Peercache.parseConfig(strings.Fields(args), variables()); err != nil || c.leaveWithStdin != want {
			t.Errorf("%s: %v, error %v", args, c.leaveWithStdin, err)
		}
	}
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestPasswordFile(t *testing.T) {
	for _, text := range []string{"a #,b", "a #,b\n", "\uFEFFa #,b\r\n\r\n", `"a #,b"`, "\xff\xfea\x00 \x00#\x00,\x00b\x00\r\x00\n\x00"} {
		given, err := readPassword(passwordFlag, writeFile(t, text))
		if got, _ := passwordForms(given); err != nil || got != "a #,b" {
			t.Errorf("%q: %q, error %v", text, got, err)
		}
	}
}

// A wrong setting is one line of error without the password. It comes before the node starts, which would log.
func TestBadRedisSettings(t *testing.T) {
	const password = "Xq7hunter2"
	for _, c := range []struct {
		args, env []string
		status    int
		want      string
	}{
		{[]string{"-redis", "on"}, nil, exitUsage, "-redis: want host:port"},
		{[]string{"-redis", "65536"}, nil, exitUsage, "from 0 to 65535"},
		{[]string{"-redis", "unix:"}, nil, exitUsage, "want host:port"},
		{[]string{"-redis", "redis://:" + password + "@127.0.0.1:0"}, nil, exitUsage, passwordVariable},
		{[]string{"-redis", "u:a/" + password + "@127.0.0.1:0"}, nil, exitUsage, "-redis: "},
		{[]string{"-redis", "127.0.0.1:0,password=" + password}, nil, exitUsage, passwordVariable},
		{nil, []string{"PEERCACHE_REDIS", "unix:///x.sock?password=" + password}, exitUsage, "PEERCACHE_REDIS: the address has"},
		{[]string{"redis://:" + password + "@127.0.0.1:0"}, nil, exitUsage, "argument 7 is not a flag"},
		{[]string{"-redis-password=" + password}, nil, exitUsage, "-h lists the flags"},
		{[]string{"-redis", "rediss://127.0.0.1:0"}, nil, exitUsage, "want -redis-tls-cert"},
		{[]string{"-redis-tls-key", "k"}, nil, exitUsage, "want both"},
		{[]string{"-redis-tls-cert", "c"}, nil, exitUsage, "want both"},
		{[]string{"-redis-tls-key", "-----BEGIN PRIVATE KEY-----\n" + password}, nil, exitUsage, "want the name of a file"},
		{[]string{"-redis", "x.sock", "-redis-tls-cert", "c", "-redis-tls-key", "k"}, nil, exitUsage, "has no TLS"},
		{[]string{"-redis", "off", "-redis-cache", "a*=b"}, nil, exitUsage, "want -redis too"},
		{[]string{"-redis-cache", "a*=b", "-redis-cache", "nonsense"}, nil, exitUsage, "pattern 2 of 2"},
		{nil, []string{"PEERCACHE_REDIS_CACHE", "a*=b;nonsense"}, exitUsage, "pattern 2 of 2"},
		{[]string{"-redis-cache", "a*=b", "-redis-cache", "a*=c"}, nil, exitUsage, "a*"},
		{nil, []string{passwordVariable, password, passwordVariable + "_FILE", "f"}, exitUsage, "want one of them"},
		{[]string{"-redis", ":0"}, nil, exitFailed, "other machines can reach it: give a password"},
		{[]string{"-redis", ":0"}, []string{passwordVariable, " "}, exitFailed, "give a password"},
		{[]string{"-redis", filepath.Join(t.TempDir(), strings.Repeat("x", 110))}, nil, exitFailed, "limit"},
		{[]string{"-redis-password-file", password}, nil, exitFailed, "want the name of a file"},
		{[]string{"-redis-password-file", writeFile(t, "\n")}, nil, exitFailed, "empty"},
		{[]string{"-redis-password-file", writeFile(t, password+"\nold\n")}, nil, exitFailed, "several lines"},
		{[]string{"-redis-password-file", writeFile(t, password+"\xff")}, nil, exitFailed, "binary"},
		{[]string{"-redis-tls-cert", "none", "-redis-tls-key", writeFile(t, password)}, nil, exitFailed, "-redis-tls-cert: open none"},
		{[]string{"-redis-tls-cert", writeFile(t, password), "-redis-tls-key", writeFile(t, password)}, nil, exitFailed, "PEM"},
	} {
		var out bytes.Buffer
		args := slices.Concat(freePorts, []string{"-log-level", "info"}, c.args)
		status := Peercache.run(args, variables(append(c.env, "PEERCACHE_REDIS", "0")...), brokenWriter{}, &out, nil)
		line := out.String()
		if status != c.status || !strings.HasPrefix(line, "peercache: ") || strings.Count(line, "\n") != 1 || !strings.Contains(line, c.want) || strings.Contains(line, password) {
			t.Errorf("%q: exit status %d and %q, want %d and %q", c.args, status, line, c.status, c.want)
		}
	}
}

// demo-node has none of peercache's settings, and peercache never calls itself demo-node.
func TestProgramsDiffer(t *testing.T) {
	for _, args := range []string{"-redis 0", "-http off", "-leave-with-stdin on"} {
		if _, err := DemoNode.parseConfig(strings.Fields(args), variables()); err == nil {
			t.Errorf("demo-node takes %s", args)
		}
	}
	for _, args := range []string{"-h", "-version", "-x", "status -h", "status x"} {
		var out bytes.Buffer
		Peercache.run(strings.Fields(args), variables(), &out, &out, nil)
		if !strings.Contains(out.String(), "peercache") || strings.Contains(out.String(), "demo-node") {
			t.Errorf("%s: %s", args, out.String())
		}
	}
}
