package wire

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/peercache/peercache/tests/tools/testsecret"
)

func TestSecretsAreChecked(t *testing.T) {
	for range 1000 {
		if err := CheckSecret(testsecret.New()); err != nil {
			t.Fatal(err)
		}
	}
	key, err := parseSecret(secretA)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range []string{secretA + "\n", hex.EncodeToString(key), strings.ToUpper(hex.EncodeToString(key))} {
		if got, err := parseSecret(s); err != nil || !bytes.Equal(got, key) {
			t.Errorf("the same secret in another form: error %v", err)
		}
	}
	sequence := make([]byte, secretLen)
	for i := range sequence {
		sequence[i] = byte(i * 7)
	}
	for what, s := range map[string]string{
		"nothing":              "",
		"16 characters":        "aaaaaaaaaaaaaaaa",
		"a phrase":             "correct horse battery staple correct horse battery",
		"one character":        strings.Repeat("a", 43) + "=",
		"one digit":            strings.Repeat("7", 64),
		"repeated hexadecimal": strings.Repeat("0123456789abcdef", 4),
		"a word in base64":     strings.Repeat("password", 5) + "pas=",
		"text in base64":       base64.StdEncoding.EncodeToString([]byte("correct horse battery staple, 123")[:secretLen]),
		"text in hexadecimal":  hex.EncodeToString([]byte("correct horse battery staple, 123")[:secretLen]),
		"a sequence":           base64.StdEncoding.EncodeToString(sequence),
		"16 random bytes":      base64.StdEncoding.EncodeToString(key[:16]),
		"33 random bytes":      base64.StdEncoding.EncodeToString(append(key, 1)),
	} {
		err := CheckSecret(s)
		if err == nil || !strings.Contains(err.Error(), "openssl rand -base64 32") {
			t.Errorf("%s: error %v", what, err)
		} else if len(s) > 0 && strings.Contains(err.Error(), s[:min(len(s), 8)]) {
			t.Errorf("%s: the error %q repeats it", what, err)
		}
	}
	if _, err := NewCredentials("aaaaaaaaaaaaaaaa", nil); err == nil || !strings.HasPrefix(err.Error(), "wire: the secret ") {
		t.Errorf("error %v", err)
	}
	if _, err := NewCredentials(secretA, []string{secretB, "z"}); err == nil || !strings.HasPrefix(err.Error(), "wire: old secret 2 ") {
		t.Errorf("error %v", err)
	}
}

// Every form of a secret gives the same key.
func TestSecretsAsPeopleWriteThem(t *testing.T) {
	key := sha256.Sum256([]byte("4"))
	key[0], key[1], key[2] = 0xfb, 0xff, 0xff // where the alphabets of base64 differ
	std, digits := base64.StdEncoding.EncodeToString(key[:]), hex.EncodeToString(key[:])
	for what, s := range map[string]string{
		"base64":              std,
		"base64 for URLs":     base64.URLEncoding.EncodeToString(key[:]),
		"a byte order mark":   "\uFEFF" + std + "\r\n",
		"quotes":              ` "` + std + `" `,
		"UTF-16":              "\xff\xfe" + strings.Join(strings.Split(std+"\r\n", ""), "\x00") + "\x00",
		"base64 on two lines": std[:20] + "\n" + std[20:],
		"hex as xxd wraps it": digits[:60] + "\n" + digits[60:],
		"hex with 0x":         "0x" + digits,
	} {
		if got, err := parseSecret(s); err != nil || !bytes.Equal(got, key[:]) {
			t.Errorf("%s: another key, or the error %v", what, err)
		}
	}
}

func TestSecretErrorsNameTheCause(t *testing.T) {
	key, b64 := sha512.Sum512([]byte("1")), base64.StdEncoding.EncodeToString
	good := b64(key[:32])
	for s, want := range map[string]string{
		b64(key[:48]):                        "has 48 bytes in base64",
		b64(key[:48]) + "\n" + b64(key[48:]): "has 64 bytes in base64",
		hex.EncodeToString(key[:16]):         "has 16 bytes in hex",
		hex.EncodeToString(key[:48]):         "has 48 bytes in hex",
		hex.EncodeToString(key[:32])[1:]:     "has 63 hex digits, not 64",
		string(key[:32]):                     "binary",
		b64([]byte(good + "\n")):             "encoded twice",
		good[:43]:                            "lacks the '='",
		good + "\n" + secretA:                "more text after",
		"export SECRET='" + good + "'":       "a name and '='",
		"$(openssl rand 32)":                 "not expanded",
		" \n":                                "is empty",
		"hunter2!hunter2!":                   "of 16 characters is neither",
	} {
		err := CheckSecret(s)
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "want 32 random bytes") || strings.Contains(err.Error(), s[:min(len(s), 8)]) {
			t.Errorf("error %v, want one with %q and without the secret", err, want)
		}
	}
}

// The keys are the same as those of an independent HKDF (RFC 5869).
func TestDeriveKey(t *testing.T) {
	key, err := parseSecret(secretA)
	if err != nil {
		t.Fatal(err)
	}
	for _, label := range []string{authorityLabel, "peercache gossip"} {
		got, err := DeriveKey(secretA, label)
		if want := independentHKDF(key, label); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%x, not %x, error %v", got, want, err)
		}
	}
}

// independentHKDF is written after RFC 5869, for 32 bytes.
func independentHKDF(secret []byte, label string) []byte {
	extract := hmac.New(sha256.New, make([]byte, sha256.Size))
	extract.Write(secret)
	expand := hmac.New(sha256.New, extract.Sum(nil))
	expand.Write([]byte(label))
	expand.Write([]byte{1})
	return expand.Sum(nil)
}
