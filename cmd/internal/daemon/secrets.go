package daemon

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/peercache/peercache/internal/typed"
	"github.com/peercache/peercache/internal/wire"
)

const (
	secretFlag     = "secret-file"
	secretVariable = "PEERCACHE_SECRET"
	// secretInterval is how often the file is read. Kubernetes changes a mounted secret
	// without a signal.
	secretInterval = time.Second
	maxSecretFile  = 64 << 10 // bytes
)

// readSecrets returns the cluster's secret, followed by old ones.
func (c config) readSecrets() ([]string, error) { return read(secretFlag, c.secretFile, c.secret) }

// read returns the secrets in a file that a flag names, or without one those in text. An empty
// file is an error, so that the node does not run unprotected by mistake.
func read(flag, file, text string) ([]string, error) {
	if file == "" {
		return typed.List(text), nil
	}
	b, err := readSmall(file)
	switch {
	case err != nil && wire.CheckSecret(file) == nil: // err has the name
		return nil, fmt.Errorf("-%s is a secret: want the name of a file that has it", flag)
	case err != nil:
		return nil, fmt.Errorf("-%s: %s", flag, withoutPassword(err.Error()))
	}
	if text = typed.Decode(string(b)); !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return nil, fmt.Errorf("-%s %s: the file has binary data: want text, made with: openssl rand -base64 32", flag, file)
	}
	var secrets []string
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		line, _, _ = strings.Cut(line, "#") // a comment
		secrets = append(secrets, typed.List(line)...)
	}
	if len(secrets) == 0 {
		return nil, fmt.Errorf("-%s %s: the file is empty", flag, file)
	}
	return secrets, nil
}

// readSmall returns a file of up to maxSecretFile bytes.
func readSmall(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxSecretFile+1))
	if len(b) > maxSecretFile {
		return nil, fmt.Errorf("%s is over the limit of %d bytes", file, maxSecretFile)
	}
	return b, err
}

// checkSecrets returns an error for the first secret that the node would refuse. It names the
// setting that the secret came from.
func (c config) checkSecrets(secrets []string) error {
	for i, secret := range secrets {
		err := wire.CheckSecret(secret)
		if err == nil {
			continue
		}
		which := "the secret"
		if len(secrets) > 1 {
			which = fmt.Sprintf("secret %d of %d", i+1, len(secrets))
		}
		if c.secretFile != "" {
			return fmt.Errorf("-%s %s: %s %w", secretFlag, c.secretFile, which, err)
		}
		if _, missing := os.Stat(secret); missing == nil {
			return fmt.Errorf("%s is the name of a file: want the secret itself, or the name in %[1]s_FILE", secretVariable)
		}
		return fmt.Errorf("%s: %s %w", secretVariable, which, err)
	}
	return nil
}

// renewSecrets gives the node the secrets in the file, if they have changed.
func (p *process) renewSecrets(cfg config) {
	secrets, err := cfg.readSecrets()
	before := p.unread
	if p.unread = ""; err != nil {
		p.unread = err.Error()
	}
	if err == nil && slices.Equal(secrets, p.secrets) || err != nil && p.unread == before {
		return
	}
	if err == nil {
		p.secrets = secrets // also if the node refuses them, so that this is logged once
		err = cfg.checkSecrets(secrets)
	}
	if err == nil {
		err = p.node.SetSecrets(secrets[0], secrets[1:]...)
	}
	if err != nil {
		p.log.Warn(p.program.says("cannot use the new secrets, keeping the old ones"), "err", err)
		return
	}
	p.log.Info(p.program.says("using new secrets"), "old secrets accepted", len(secrets)-1)
}
