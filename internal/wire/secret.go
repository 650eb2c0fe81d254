package wire

import (
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/peercache/peercache/internal/config/typed"
)

const secretLen = 32 // bytes

// Errors about a secret say how to make a good one. They never contain the secret.
const adviseSecret = "want 32 random bytes in base64 or hex, as `openssl rand -base64 32` prints them"

// CheckSecret returns an error if a secret could be guessed. A server shows its certificate
// to strangers, and they can test guesses against it as fast as they can compute.
func CheckSecret(secret string) error {
	_, err := parseSecret(secret)
	return err
}

// parseSecret returns the key in a secret. It ignores what files and shells add to the text.
func parseSecret(secret string) ([]byte, error) {
	secret = typed.Trim(typed.Decode(secret))
	key, form := decodeSecret(secret)
	switch {
	case len(key) == secretLen && looksRandom(key):
		return key, nil
	case len(key) == secretLen:
		return nil, errors.New("is not random: " + adviseSecret)
	}
	return nil, fmt.Errorf("%s: %s", secretFault(secret, key, form), adviseSecret)
}

// decodeSecret decodes hex or base64, and names the form. The form is empty for any other text. It
// drops the decoders' errors, because they name a byte of the secret.
func decodeSecret(secret string) (key []byte, form string) {
	secret = strings.Join(strings.FieldsFunc(secret, typed.Blank), "") // tools wrap long lines
	if key, err := hex.DecodeString(strings.TrimPrefix(secret, "0x")); err == nil {
		return key, "hex"
	}
	for _, e := range []*base64.Encoding{base64.StdEncoding, base64.URLEncoding} {
		if key, err := e.DecodeString(secret); err == nil {
			return key, "base64"
		}
	}
	return nil, ""
}

// secretFault says why a text is no secret. key and form are what decodeSecret has returned.
func secretFault(secret string, key []byte, form string) string {
	isSecret := func(text string) bool {
		key, _ := decodeSecret(typed.Trim(text))
		return len(key) == secretLen
	}
	_, assigned, _ := strings.Cut(secret, "=")
	switch list := typed.List(secret); {
	case secret == "":
		return "is empty"
	case !utf8.ValidString(secret) || strings.ContainsRune(secret, 0):
		return "is binary data, not text"
	case len(list) > 1 && isSecret(list[0]):
		return "has more text after the secret"
	case isSecret(string(key)):
		return "is encoded twice, as in the output of kubectl get secret"
	case form != "":
		return fmt.Sprintf("has %d bytes in %s", len(key), form)
	case strings.Trim(secret, "0123456789abcdefABCDEF") == "":
		return fmt.Sprintf("has %d hex digits, not %d", len(secret), hex.EncodedLen(secretLen))
	case isSecret(assigned):
		return "has a name and '=' before the secret"
	case isSecret(secret + "="): // not accepted, because a password of this length would pass too
		return "lacks the '=' with which base64 ends"
	case strings.HasPrefix(secret, "$"):
		return "begins with '$', like a variable or a command that was not expanded"
	}
	return fmt.Sprintf("of %d characters is neither base64 nor hex", utf8.RuneCountInString(secret))
}

// looksRandom refuses text, repetitions and sequences. It refuses a random key with a
// probability below 1e-13.
func looksRandom(key []byte) bool {
	const enough = secretLen / 2
	values, steps := make(map[byte]bool), make(map[byte]bool)
	text := true
	for i, b := range key {
		values[b] = true
		steps[b-key[(i+1)%len(key)]] = true
		text = text && b >= ' ' && b <= '~'
	}
	return !text && len(values) > enough && len(steps) > enough
}

// DeriveKey derives a key of 32 bytes from a secret (HKDF with SHA-256). Keys for different
// labels reveal nothing about each other.
func DeriveKey(secret, label string) ([]byte, error) {
	key, err := parseSecret(secret)
	if err != nil {
		return nil, err
	}
	return hkdf.Key(sha256.New, key, nil, label, sha256.Size)
}
