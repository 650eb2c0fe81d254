package compat

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"
)

// startFilled returns a pair with 30 keys in database 0, of which 10 have a time to live, and one in database 3.
func startFilled(t *testing.T) pair {
	t.Helper()
	p := startPair(t)
	c, err := dial(p.a, 2)
	check(t, err)
	defer c.Close()
	commands := []command{newCommand("SET", "large", strings.Repeat("v", 50_000)), newCommand("HSET", "hash", "f", "v", "g", "w")}
	for i := range 28 {
		if commands = append(commands, newCommand("SET", fmt.Sprint("k", i), "v")); i < 10 {
			commands = append(commands, newCommand("EXPIRE", fmt.Sprint("k", i), "3600"))
		}
	}
	_, err = c.send(append(commands, newCommand("SELECT", "3"), newCommand("SET", "k", "v"))...)
	check(t, err)
	return p
}

func expectLines(t *testing.T, what, text string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(`(?m)^` + pattern + `\s*$`).MatchString(text) {
			t.Errorf("%s has no line %s:\n%s", what, pattern, text)
		}
	}
}

func TestRedisCLIShowsTheKeys(t *testing.T) {
	t.Parallel()
	need(t, "install the Debian package redis-server", "redis-cli", "--version")
	p := startFilled(t)
	host, port, _ := strings.Cut(p.b, ":")
	cli := []string{"redis-cli", "-h", host, "-p", port, "--no-auth-warning", "-a", password}
	expectLines(t, "--bigkeys", p.run(t, append(cli, "--bigkeys")...), `Sampled 30 keys in the keyspace!`,
		`Biggest string found '"large"' has 50000 bytes`, `Biggest +hash found '"hash"' has 2 fields`)
	expectLines(t, "--memkeys", p.run(t, append(cli, "--memkeys")...),
		`Biggest string found '"large"' has 5\d{4} bytes`, `Biggest +hash found '"hash"' has [1-9]\d+ bytes`)

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	stat := child(ctx, append([]string{"stdbuf", "-oL"}, append(cli, "--stat")...)...)
	stdout, err := stat.StdoutPipe()
	check(t, err)
	check(t, stat.Start())
	lines := bufio.NewScanner(stdout)
	// A line has 0 keys if a busy machine has delayed the count.
	for lines.Scan() && !regexp.MustCompile(`^[1-9]`).MatchString(lines.Text()) {
	}
	cancel()
	_ = stat.Wait() // it was killed
	expectLines(t, "--stat", lines.Text(), `31 +[1-9][\d.]+[KM] +[1-9] +0 .*`)
}

func TestRedisExporter(t *testing.T) {
	t.Parallel()
	const program = "prometheus-redis-exporter"
	need(t, "install the Debian package "+program, program, "-version")
	p := startFilled(t)
	var page string
	// The exporter cannot choose a port. Another process may take a free one before it does.
	// And INFO has no keys if a busy machine has delayed their count.
	for try := 0; try < 5 && !strings.Contains(page, "redis_db_avg_ttl_seconds"); try++ {
		page = scrapeOnce(t, program, url(p.b))
	}
	expectLines(t, program, page, `redis_up 1`, `redis_db_keys\{db="db0"\} 30`, `redis_db_keys_expiring\{db="db0"\} 10`,
		`redis_db_keys\{db="db3"\} 1`, `redis_db_avg_ttl_seconds\{db="db0"\} [\d.]+`, `redis_evicted_keys_total 0`, `redis_expired_keys_total 0`,
		`redis_memory_used_bytes [1-9].+`, `redis_connected_clients [1-9]`, `redis_exporter_last_scrape_error\{err=""\} 0`)
}

// scrapeOnce starts an exporter, and returns its page. That is empty if the exporter has ended before.
func scrapeOnce(t *testing.T, program, server string) (page string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	check(t, l.Close())
	ctx, cancel := context.WithCancel(t.Context())
	exporter := child(ctx, program, "-web.listen-address", l.Addr().String(), "-redis.addr", server, "-connection-timeout", patience.String())
	exporter.Env = []string{"PATH=" + os.Getenv("PATH")}
	check(t, exporter.Start())
	ended := make(chan struct{})
	go func() {
		_ = exporter.Wait() // it is killed, or its port was taken
		cancel()
		close(ended)
	}()
	defer func() { cancel(); <-ended }()
	waitFor(t, "the exporter", func() bool {
		response, err := (&http.Client{Timeout: patience + time.Second}).Get("http://" + l.Addr().String() + "/metrics")
		if err != nil {
			return ctx.Err() != nil
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body) // a part of the page fails the test
		page = string(body)
		return true
	})
	return page
}
