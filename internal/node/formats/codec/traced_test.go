//go:build long

package codec

import "testing"

func TestTraced(t *testing.T) {
	kind, trace, body, err := DecodeTraced(AppendTraced(nil, KindSet, "trace", []byte("body")))
	if kind != KindSet || trace != "trace" || string(body) != "body" || err != nil {
		t.Errorf("kind %d, %q, %q, %v", kind, trace, body, err)
	}
}
