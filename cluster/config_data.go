package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/config/typed"
	"github.com/peercache/peercache/internal/node"
	"github.com/peercache/peercache/internal/node/membership/restart"
)

// The defaults of Config.DataWait and Config.DataMaxAge.
const (
	DefaultDataWait   = time.Minute
	DefaultDataMaxAge = 24 * time.Hour
)

// DataWaiting says what a starting node with a data directory waits for. See Config.OnDataWait.
type DataWaiting struct {
	// Nodes names the nodes that stopped with this one and have not returned.
	Nodes []string `json:"nodes,omitempty"`
	// Clock is true if the snapshot is dated in the future, so the node waits for its clock to be set.
	Clock bool `json:"clock,omitempty"`
	// Until is the latest end of the wait.
	Until time.Time `json:"until,omitzero"`
	// File is the ID of this node's snapshot, if it has one. Config.DataOverride takes that ID.
	File string `json:"file,omitempty"`
	// Trusted is true if the node will load its snapshot after the wait, instead of setting it aside.
	Trusted bool `json:"trusted,omitempty"`
}

func dataWaitingOf(w restart.Waiting) DataWaiting {
	waiting := DataWaiting{Nodes: slices.Clone(w.Nodes), Clock: w.Clock, File: w.SnapshotID, Trusted: w.Trusted}
	if w.Clock || len(w.Nodes) > 0 {
		waiting.Until = time.Now().Add(w.Left)
	}
	return waiting
}

// withDataDefaults validates the settings of the data directory, and returns c with their defaults filled in.
func (c Config) withDataDefaults() (Config, error) {
	if c.Client {
		c.DataDir = ""
	}
	if err := cmp.Or(notNegative("DataWait", c.DataWait), notNegative("DataMaxAge", c.DataMaxAge)); err != nil {
		return c, err
	}
	c.DataWait, c.DataMaxAge = cmp.Or(c.DataWait, DefaultDataWait), cmp.Or(c.DataMaxAge, DefaultDataMaxAge)
	c.DataOverride = strings.ToLower(typed.Trim(c.DataOverride))
	if c.DataOverride != "" && (len(c.DataOverride) != 16 || strings.Trim(c.DataOverride, "0123456789abcdef") != "") {
		return c, fmt.Errorf("cluster: DataOverride is %.40q: it must be the 16 hex digits with which the log names a file", c.DataOverride)
	}
	return c, nil
}

// startTime is how long Start may take without progress.
func (c *Config) startTime() time.Duration {
	if c.DataDir == "" || c.Client {
		return node.StartFor
	}
	return max(node.StartFor+cmp.Or(c.DataWait, DefaultDataWait), c.DataWait, node.StartFor) // the sum may overflow
}
