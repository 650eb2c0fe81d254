package codec

import (
	"bytes"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// A member of protocol 5.11 stops reading a ping after Patience, and its own pings end there.
func TestPingHasTheHostsClockAtItsEnd(t *testing.T) {
	older := Ping{Sent: 1, UpTo: 2, Drops: 3, For: time.Second, Patience: time.Minute}
	newer := older
	newer.Host = 1 << 60
	without := Append(nil, older)
	without = without[:len(without)-8-1] // Table and Host
	with := Append(nil, newer)
	if !bytes.HasPrefix(with, without) {
		t.Errorf("the ping %x does not begin with %x", with, without)
	}
	for want, b := range map[Ping][]byte{older: without, newer: with} {
		if got, err := Decode[Ping](b); got != want || err != nil {
			t.Errorf("the ping %+v is read as %+v, %v", want, got, err)
		}
	}
}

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
