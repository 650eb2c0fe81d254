package cluster

import (
	"strings"
	"testing"
)

// A program that still makes its secret by MinSecret learns what a secret must be.
func TestMinSecret(t *testing.T) {
	_, err := Config{Secret: strings.Repeat("a", MinSecret)}.withDefaults()
	if MinSecret != 16 || err == nil || !strings.Contains(err.Error(), "32") {
		t.Errorf("a secret of %d bytes: got %v, want an error that asks for 32", MinSecret, err)
	}
}
