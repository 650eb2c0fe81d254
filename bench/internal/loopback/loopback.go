// Package loopback counts the traffic of a process that has a network of its own, and of its children.
package loopback

import (
	"errors"
	"os"
	"strconv"
	"strings"
)

// Traffic includes headers and acknowledgements.
type Traffic struct{ Bytes, Packets uint64 }

// Sent returns what the loopback interface has sent.
func Sent() (Traffic, error) {
	const bytesColumn, packetsColumn = 8, 9
	b, err := os.ReadFile("/proc/self/net/dev")
	if err != nil {
		return Traffic{}, err
	}
	for line := range strings.Lines(string(b)) {
		name, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		columns := strings.Fields(rest)
		if name != "lo" || len(columns) <= packetsColumn {
			continue
		}
		bytes, errBytes := strconv.ParseUint(columns[bytesColumn], 10, 64)
		packets, errPackets := strconv.ParseUint(columns[packetsColumn], 10, 64)
		return Traffic{bytes, packets}, errors.Join(errBytes, errPackets)
	}
	return Traffic{}, errors.New("loopback: /proc/self/net/dev has no loopback interface")
}
