//go:build long

package daemon

import (
	"context"
	"crypto/tls"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/cmd/internal/transfer"
	"github.com/peercache/peercache/internal/config/settings"
	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestReadSecrets(t *testing.T) {
	dir := t.TempDir()
	for name, c := range map[string]struct {
		content string
		want    []string
		err     string
	}{
		"line":    {"new\r\n", []string{"new"}, ""},
		"old":     {"new\n old\n\nolder", []string{"new", "old", "older"}, ""},
		"empty":   {"", nil, "is empty"},
		"newline": {"\n", nil, "is empty"},
		"marked":  {"\uFEFFnew\r\n\uFEFFold\r\n", []string{"new", "old"}, ""},
		"utf-16":  {"\xff\xfen\x00e\x00w\x00\r\x00\n\x00", []string{"new"}, ""},
		"quoted":  {"\"new\", 'old'", []string{"new", "old"}, ""},
		"comment": {"# since May\rnew\rold # until June", []string{"new", "old"}, ""},
		"no text": {"\x81\x00 \x02", nil, "binary data"},
		"long":    {strings.Repeat("a", settings.MaxSecretFile+1), nil, "over the limit of 65536"},
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := config{secretFile: path}.readSecrets()
		if !slices.Equal(got, c.want) || (err == nil) != (c.err == "") || err != nil && (!strings.Contains(err.Error(), c.err) || !strings.Contains(err.Error(), path)) {
			t.Errorf("%s: %q, error %v", name, got, err)
		}
	}
	if _, err := (config{secretFile: filepath.Join(dir, "none")}).readSecrets(); err == nil || !strings.Contains(err.Error(), "-secret-file") {
		t.Errorf("without a file: error %v", err)
	}
	if got, err := (config{secret: "new old"}).readSecrets(); err != nil || !slices.Equal(got, []string{"new", "old"}) {
		t.Errorf("from the environment: %q, error %v", got, err)
	}
}

// A refused secret gets a message that names the setting and the cause, and not the secret.
func TestRefusedSecrets(t *testing.T) {
	good, file := testsecret.New(), filepath.Join(t.TempDir(), "secret")
	long := good[:40] + good[:24]
	if err := os.WriteFile(file, []byte(good+"\n"+long+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, cfg := range map[string]config{
		file + ": secret 2 of 2 has 48 bytes":          {secretFile: file},
		"PEERCACHE_SECRET: the secret has 48 bytes":    {secret: long},
		"PEERCACHE_HTTP_TOKEN: the token has 48 bytes": {token: long},
		"PEERCACHE_SECRET is the name of a file":       {secret: file},
		"-secret-file is a secret":                     {secretFile: good},
	} {
		cfg.http = "127.0.0.1:0"
		_, err := start(context.Background(), cfg, slog.New(slog.DiscardHandler))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), good[:8]) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestUnreadableSecretsAreLoggedOnce(t *testing.T) {
	var log strings.Builder
	p := &process{log: slog.New(slog.NewTextHandler(&log, nil))}
	cfg := config{secretFile: filepath.Join(t.TempDir(), "none")}
	p.renewSecrets(cfg)
	p.renewSecrets(cfg)
	if strings.Count(log.String(), "open ") != 1 {
		t.Errorf("log: %s", log.String())
	}
}

// A new secret file changes the node's secrets. An invalid one does not.
func TestNewSecretsWithoutARestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "secret")
	old, next := testsecret.New(), testsecret.New()
	write := func(lines ...string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(old)
	cfg := config{Config: cluster.Config{Bind: "127.0.0.1:0"}, http: "127.0.0.1:0", secretFile: file}
	p, err := start(context.Background(), cfg, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		p.stopHTTP(context.Background())
		if err := p.node.Close(); err != nil {
			t.Error(err)
		}
	}()
	write(next, old)
	p.renewSecrets(cfg)
	write("aaaaaaaaaaaaaaaa")
	p.renewSecrets(cfg)
	for _, secret := range []string{old, next} {
		n, err := cluster.Start(context.Background(), cluster.Config{Join: []string{p.node.GossipAddr()}, Secret: secret})
		if err != nil {
			t.Fatal(err)
		}
		if got := len(n.Members()); got != 2 {
			t.Errorf("a node that joined sees %d members", got)
		}
		if err := n.Leave(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

func TestURLInPlaceOfAFileKeepsItsPassword(t *testing.T) {
	const url = "https://user:hunter2@vault.invalid/key"
	redis := transfer.Address{TLS: new(tls.Config)}
	_, secretErr := settings.ReadSecrets("-"+settings.SecretFlag, url, "")
	for _, err := range []error{
		secretErr,
		(&copyConfig{redis: redis, certFile: url, keyFile: url}).completeTLS(),
		(&copyConfig{redis: redis, caFile: url}).completeTLS(),
	} {
		if err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want an error without the password", err)
		}
	}
}
