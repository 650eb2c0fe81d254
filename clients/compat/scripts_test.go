package compat

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// python is Debian's interpreter. Another one on the PATH does not see Debian's packages.
const python = "/usr/bin/python3"

// run runs a script with the addresses of p in REDIS_A and REDIS_B, and returns what it printed.
// A warning on standard error is a failure. Several goroutines may call run.
func (p pair) run(t *testing.T, command ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	var stdout, stderr strings.Builder
	cmd := child(ctx, command...)
	cmd.Env = append(os.Environ(), "REDIS_A="+url(p.a), "REDIS_B="+url(p.b))
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil || stderr.Len() > 0 {
		t.Errorf("%q: %v\n%s%s", command, err, &stdout, &stderr)
	}
	return strings.TrimSpace(stdout.String())
}

// expect runs a script, which must print want.
func (p pair) expect(t *testing.T, want string, command ...string) {
	t.Helper()
	if got := p.run(t, command...); got != want && !t.Failed() {
		t.Errorf("%q printed %q, want %q", command, got, want)
	}
}

func needNode(t *testing.T) {
	t.Helper()
	need(t, "install the Debian packages nodejs and npm, and run npm ci", "node", "-e", `require.resolve("ioredis")`)
}

func TestNode(t *testing.T) {
	t.Parallel()
	needNode(t)
	for _, name := range []string{"connect-redis", "ioredis", "keyv", "rate-limiter-flexible", "rate-limit-redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			startPair(t).expect(t, "ok", "node", "node/"+name+".js")
		})
	}
}

// The script uses both adapters, and sends a message of over 1 MiB.
func TestSocketIO(t *testing.T) {
	t.Parallel()
	needNode(t)
	startPair(t, "-max-value", "2MiB").expect(t, "ok", "node", "node/socket-io.js")
}

// Without the pattern, the same script shows that the late save does bring the session back.
func TestConnectRedisLogoutHolds(t *testing.T) {
	t.Parallel()
	needNode(t)
	startPair(t).expect(t, "alice", "node", "node/late-save.js")
	onlyPeercache(t)
	startPair(t, "-redis-cache", "sess:*=express,keep-deleted=10m").expect(t, "nobody", "node", "node/late-save.js")
}

func TestDjango(t *testing.T) {
	t.Parallel()
	need(t, "install the Debian packages python3-django and python3-django-redis", python, "-c", "import django_redis")
	startPair(t).expect(t, "ok", python, "python/django_site.py")
}

func TestRedisPyReadsClientInfoAsFromRedis(t *testing.T) {
	t.Parallel()
	need(t, "install the Debian package python3-redis", python, "-c", "import redis")
	const script = "python/client_info.py"
	want := pair{a: startRedis(t)}.run(t, python, script)
	startPair(t).expect(t, want, python, script)
}

func TestRuby(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, packages, libraries string }{
		{"rails_cache", "ruby-activesupport and ruby-redis", "require 'active_support'; require 'redis'"},
		{"redis_rack", "ruby-redis-rack", "require 'rack'; require 'rack/session/redis'"},
		{"rack_attack", "ruby-rack-attack and ruby-redis", "require 'rack/attack'; require 'redis'"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			need(t, "install the Debian packages "+c.packages, "ruby", "-e", c.libraries)
			startPair(t).expect(t, "ok", "ruby", "ruby/"+c.name+".rb")
		})
	}
}

// Each request reads the session, adds one and saves it. Only the session's lock keeps the count right.
func TestPHPSessions(t *testing.T) {
	t.Parallel()
	need(t, "install the Debian packages php-cli and php-redis", "php", "--ri", "redis")
	p := startPair(t)
	const script = "php/session.php"
	var workers sync.WaitGroup
	for _, node := range []string{"REDIS_A", "REDIS_B", "REDIS_A", "REDIS_B"} {
		workers.Go(func() { p.expect(t, "ok", "php", script, node, "count", "25") })
	}
	workers.Wait()
	p.expect(t, "100", "php", script, "REDIS_A", "read")
	p.expect(t, "PHPREDIS_SESSION:visitor", "php", script, "REDIS_B", "keys") // and no lock
	p.expect(t, "ok", "php", script, "REDIS_B", "destroy")
	p.expect(t, "", "php", script, "REDIS_A", "keys")
	p.expect(t, "0", "php", script, "REDIS_A", "read")
}

func TestLint(t *testing.T) {
	t.Parallel()
	for remedy, command := range map[string][]string{
		"install the Debian packages nodejs and npm, and run npm ci": {"node_modules/.bin/eslint", "--max-warnings=0", "."},
		"install the Debian package flake8":                          {"/usr/bin/flake8", "python"},
		"install the Debian package php-cli":                         {"php", "-l", "php/session.php"},
		"install the Debian package php-cli, for the logins":         {"php", "-l", "php/logins.php"},
		"install the Debian package rubocop":                         {"rubocop", "--cache=false", "ruby"},
	} {
		t.Run(filepath.Base(command[0]), func(t *testing.T) {
			need(t, remedy, command[0], "--version")
			if out, err := child(t.Context(), command...).CombinedOutput(); err != nil {
				t.Errorf("%q: %v\n%s", command, err, out)
			}
		})
	}
}
