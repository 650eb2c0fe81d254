package ratelimit

import (
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/tests/tools/harness"
)

// v0.15.0 stores a small group as a part of the next.
func TestLogOfV015IsRead(t *testing.T) {
	now := time.Now()
	expires := now.Add(2 * time.Minute)
	log := binary.BigEndian.AppendUint64(nil, 2<<partTimeBits|uint64(90*time.Second/time.Microsecond))
	log = binary.BigEndian.AppendUint32(log, 0)
	log = binary.BigEndian.AppendUint64(log, uint64(time.Minute))
	log = binary.BigEndian.AppendUint32(log, 5)
	want := []group{{now.Add(30 * time.Second), 2}, {now.Add(time.Minute), 3}}
	if got := decodeLog(log, expires, now); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestKeysAreThoseOfV014(t *testing.T) {
	harness.InBubble(t, func(t *testing.T) {
		n := clustertest.Start(t, 1)[0]
		passes(t, open(t, n, Options{Limit: 1, Per: time.Minute}), "ada", 1)
		harness.WantKeys(t, harness.OpenBytes(t, n, "ratelimit"), "api:1m0s:_e5DDUC9V97qwYbNl5ADPQ")
	})
}
