package settings

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/internal/wire"
)

// The cluster's secrets are in a file, or else in a variable.
const (
	SecretFlag     = "secret-file"
	SecretVariable = "PEERCACHE_SECRET"
	MaxSecretFile  = 64 << 10 // bytes
)

// SecretText returns the value of SecretVariable. It is an error if that is set although file, which comes from
// PEERCACHE_SECRET_FILE, is not empty.
func SecretText(env func(string) string, file string) (string, error) {
	text := env(SecretVariable)
	if typed.Trim(text) == "" {
		return "", nil
	}
	if file != "" {
		return "", fmt.Errorf("%s and %[1]s_FILE are both set: want one of them", SecretVariable)
	}
	return text, nil
}

// ReadSecrets returns the secrets in file, or those in text if file is "". setting names the flag or variable in errors.
// An empty file is an error, so that the node does not run unprotected by mistake.
func ReadSecrets(setting, file, text string) ([]string, error) {
	if file == "" {
		return typed.List(text), nil
	}
	b, err := ReadSmall(file)
	switch {
	case err != nil && wire.CheckSecret(file) == nil: // the name looks like a secret, and err would quote it
		return nil, fmt.Errorf("%s is a secret: want the name of a file that has it", setting)
	case err != nil:
		return nil, fmt.Errorf("%s: %s", setting, WithoutPassword(err.Error()))
	}
	if text = typed.Decode(string(b)); !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		return nil, fmt.Errorf("%s %s: the file has binary data: want text, made with: openssl rand -base64 32", setting, file)
	}
	var secrets []string
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		line, _, _ = strings.Cut(line, "#") // the rest of the line is a comment
		secrets = append(secrets, typed.List(line)...)
	}
	if len(secrets) == 0 {
		return nil, fmt.Errorf("%s %s: the file is empty", setting, file)
	}
	return secrets, nil
}

// ReadSmall returns a file of up to MaxSecretFile bytes.
func ReadSmall(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, MaxSecretFile+1))
	if len(b) > MaxSecretFile {
		return nil, fmt.Errorf("%s is over the limit of %d bytes", file, MaxSecretFile)
	}
	return b, err
}

// CheckSecrets returns an error for the first secret that the node would refuse. It names the
// setting that the secret came from.
func CheckSecrets(setting, file string, secrets []string) error {
	for i, secret := range secrets {
		err := wire.CheckSecret(secret)
		if err == nil {
			continue
		}
		which := "the secret"
		if len(secrets) > 1 {
			which = fmt.Sprintf("secret %d of %d", i+1, len(secrets))
		}
		if file != "" {
			return fmt.Errorf("%s %s: %s %w", setting, file, which, err)
		}
		if _, missing := os.Stat(secret); missing == nil {
			return fmt.Errorf("%s is the name of a file: want the secret itself, or the name in %[1]s_FILE", SecretVariable)
		}
		return fmt.Errorf("%s: %s %w", SecretVariable, which, err)
	}
	return nil
}
