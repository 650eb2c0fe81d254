package delay

import (
	"bytes"
	"crypto/rand"
	"io"
	"testing"
	"time"

	"github.com/peercache/peercache/bench/internal/load"
)

// Only the lower bound is tested: a busy machine makes a round trip longer, but never shorter.
func TestBothDirectionsAreDelayed(t *testing.T) {
	d := Dialer{OneWay: 2 * time.Millisecond}
	o, err := d.RoundTrips(t.Context(), load.Task{For: 20 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	if fastest := o.Hist.Histogram().At(0); fastest < 2*d.OneWay {
		t.Errorf("a round trip took %v, with %v each way", fastest, d.OneWay)
	}
}

func TestBytesArriveInOrder(t *testing.T) {
	c, err := Dialer{OneWay: time.Millisecond}.dialEcho(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	sent := make([]byte, 10*maxPacket)
	rand.Read(sent)
	if _, err := c.Write(sent); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, len(sent))
	if _, err := io.ReadFull(c, got); err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(got, sent) {
		t.Error("other bytes came back")
	}
}
