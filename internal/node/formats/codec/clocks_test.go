//go:build long

package codec

import (
	"testing"

	"github.com/peercache/peercache/internal/protocol"
)

func TestWriteWithSince(t *testing.T) {
	call := protocol.WriteCall{Value: []byte("v"), Stamp: protocol.Stamp{Version: 7}, Since: 1 << 60}
	w, err := DecodeWrite(AppendWrite(nil, "c", "k", &call))
	if err != nil || w.Call.Since != call.Since || w.Call.Stamp != call.Stamp || string(w.Cache)+string(w.Key)+string(w.Call.Value) != "ckv" {
		t.Errorf("it is read as %+v, %v", w, err)
	}
	call.Since = 1 << 63
	if _, err := DecodeWrite(AppendWrite(nil, "c", "k", &call)); err == nil {
		t.Error("a version that no clock can make is accepted")
	}
}
