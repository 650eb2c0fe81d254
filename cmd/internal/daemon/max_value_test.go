//go:build long && unix

package daemon

import (
	"net/http"
	"strings"
	"syscall"
	"testing"

	"github.com/peercache/peercache/tests/tools/slow"
)

func TestMaxValueAsPeopleTypeIt(t *testing.T) {
	for value, want := range map[string]int{"": 0, "16MiB": 16 << 20, " 8m ": 8 << 20, `"4Mi"`: 4 << 20, "2MB": 2e6, "65536": 1 << 16} {
		if c, err := Peercache.parseConfig(nil, variables("PEERCACHE_MAX_VALUE", value)); err != nil || c.MaxValue != want {
			t.Errorf("%q: %d, %v; want %d", value, c.MaxValue, err, want)
		}
	}
	for args, says := range map[string]string{
		"-max-value 17MiB": "1KiB to 16MiB", "-max-value 8": "1KiB to 16MiB", "-max-value 0": "above zero", "-max-value big": "-max-value",
		"-max-value 16MiB -memory 64MiB": "8 times",
	} {
		if _, err := Peercache.parseConfig(strings.Fields(args), variables()); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", args, err, says)
		}
	}
}

// The limit is raised node by node. Then the longest value has a backup, and a node with the old limit stays out.
func TestProcessMaxValue(t *testing.T) {
	slow.Programs(t)
	raised := func(join *program) *program {
		return startSidecar(t, "-max-value", "16MiB", "-memory", "128MiB", "-http", "127.0.0.1:0", "-backups", "1", "-request-timeout", "1m", "-join", join.line.Gossip).accepts(t)
	}
	old := startSidecar(t, "-backups", "1", "-request-timeout", "1m").accepts(t)
	first := raised(old)
	value := strings.Repeat("v", 16<<20)
	c := dialRedis(t, first.line.Redis)
	c.want("SET k "+value[:1<<20+1], "-TOOLARGE")
	until(t, "the log names the flag", func() bool { return strings.Contains(first.stderr.String(), "the flag -max-value") })

	second := raised(first)
	old.signal(t, syscall.SIGTERM)
	old.endsWith(t, exitOK)
	for _, p := range []*program{first, second} {
		c := dialRedis(t, p.line.Redis)
		until(t, "the limit is raised", func() bool { c.send("SET k " + value[:1<<20+1]); return c.reply() == "+OK" })
	}
	c.send("SET k " + value)
	if got := c.reply(); got != "+OK" {
		t.Fatalf("the longest value: %s", got)
	}
	put, _ := http.NewRequest(http.MethodPut, "http://"+second.line.HTTP+"/v1/caches/c/k", strings.NewReader(value))
	put.Close = true
	if answer, err := http.DefaultClient.Do(put); err != nil || answer.Body.Close() != nil || answer.StatusCode != http.StatusNoContent {
		t.Fatalf("the longest value over HTTP: %v, %v", answer, err)
	}

	late := startSidecar(t, "-backups", "1", "-request-timeout", "1m", "-join", first.line.Gossip)
	if late.endsWith(t, exitFailed); !strings.Contains(late.stderr.String(), "MaxValue") {
		t.Errorf("a node with the old limit says: %s", late.stderr.String())
	}
	first.signal(t, syscall.SIGKILL)
	c = dialRedis(t, second.line.Redis)
	var got string
	until(t, "the read does not fail", func() bool { c.send("GET k"); got = c.reply(); return !strings.HasPrefix(got, "-") })
	if got != value {
		t.Errorf("the backup has %.100q\n%s", got, second.stderr.String())
	}
	if got := httpGet(t, second, "/v1/caches/c/k"); got != value {
		t.Errorf("HTTP has %d bytes of the value", len(got))
	}
}
