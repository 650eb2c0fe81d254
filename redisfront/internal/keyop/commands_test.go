package keyop

import (
	"bytes"
	"testing"
)

func TestPlainGetAndSetAllocateLittle(t *testing.T) {
	for line, most := range map[string]float64{"GET k": 0, "SET k v": 1, "SET k v EX 100": 1} {
		args := bytes.Fields([]byte(line))
		r := &Record{Exists: true, Stored: []byte("old")}
		got := testing.AllocsPerRun(100, func() {
			op, _ := Parse(args)
			op.Run(r, 1)
		})
		if got > most {
			t.Errorf("%s: %v allocations, want at most %v", line, got, most)
		}
	}
}
