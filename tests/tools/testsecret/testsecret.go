// Package testsecret makes secrets for the clusters of tests and benchmarks.
package testsecret

import (
	"crypto/rand"
	"encoding/base64"
)

// New returns a random secret, like `openssl rand -base64 32`.
func New() string {
	b := make([]byte, 32)
	_, _ = rand.Read(b) // never fails
	return base64.StdEncoding.EncodeToString(b)
}
