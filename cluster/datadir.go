package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/peercache/peercache/cluster/internal/datadir"
	"github.com/peercache/peercache/cluster/internal/members"
	"github.com/peercache/peercache/internal/typed"
)

// The defaults of Config.DataWait and Config.DataMaxAge.
const (
	DefaultDataWait   = time.Minute
	DefaultDataMaxAge = 24 * time.Hour
)

// DataWaiting says what a starting node with a data folder waits for. See Config.OnDataWait.
type DataWaiting struct {
	// Nodes are the names of the nodes that stopped with this one, and have not come.
	Nodes []string `json:"nodes,omitempty"`
	// Clock is true if the node waits for its clock to be set, because the file is from the future.
	Clock bool `json:"clock,omitempty"`
	// Until is when the wait is over, at the latest.
	Until time.Time `json:"until,omitzero"`
	// File is the name of this node's file, for Config.DataOverride. It is empty if the node has no file.
	File string `json:"file,omitempty"`
	// Trusted is true if the node will use its file after the wait. Otherwise it will set the file aside.
	Trusted bool `json:"trusted,omitempty"`
}

// reportWait tells the application what the node waits for.
func (n *Node) reportWait(w members.Waiting) {
	if n.cfg.OnDataWait == nil {
		return
	}
	waiting := DataWaiting{Nodes: slices.Clone(w.Nodes), Clock: w.Clock, File: w.File, Trusted: w.Trusted}
	if w.Clock || len(w.Nodes) > 0 {
		waiting.Until = time.Now().Add(w.Left)
	}
	err := n.call("the function OnDataWait", func() error {
		n.cfg.OnDataWait(waiting)
		return nil
	})
	if err != nil {
		n.log.Warn("cluster: OnDataWait has failed", "err", err)
	}
}

// withDataDefaults is withDefaults for the settings of the data folder.
func (c Config) withDataDefaults() (Config, error) {
	if c.Client {
		c.DataDir = ""
	}
	if err := cmp.Or(notNegative("DataWait", c.DataWait), notNegative("DataMaxAge", c.DataMaxAge), notNegative("DataTrust", c.DataTrust)); err != nil {
		return c, err
	}
	c.DataWait, c.DataMaxAge = cmp.Or(c.DataWait, DefaultDataWait), cmp.Or(c.DataMaxAge, DefaultDataMaxAge)
	c.DataOverride = strings.ToLower(typed.Trim(c.DataOverride))
	if c.DataOverride != "" && (len(c.DataOverride) != 16 || strings.Trim(c.DataOverride, "0123456789abcdef") != "") {
		return c, fmt.Errorf("cluster: DataOverride is %.40q: it must be the 16 hex digits with which the log names a file", c.DataOverride)
	}
	return c, nil
}

// startTime is how long Start may take.
func (c *Config) startTime() time.Duration {
	if c.DataDir == "" || c.Client {
		return startFor
	}
	return max(startFor+cmp.Or(c.DataWait, DefaultDataWait), c.DataWait, startFor) // the sum may overflow
}

// openFolder opens DataDir, if there is one. A node that was not given a name gets that of its last run.
func (c *Config) openFolder(named bool) (*datadir.Folder, error) {
	if c.DataDir == "" {
		return nil, nil
	}
	cfg := datadir.Config{
		Path: c.DataDir, Keys: datadir.Keys{Cluster: c.Cluster}, MaxAge: c.DataMaxAge, Override: c.DataOverride,
		Wall: c.env.Wall, Disk: c.env.Disk,
	}
	if cfg.Wall == nil {
		cfg.Wall = time.Now
	}
	var err error
	if c.Secret != "" {
		if cfg.Keys.Secrets, err = deriveKeys(folderKeys, c.Secret, c.OldSecrets); err != nil {
			return nil, err
		}
	}
	folder, err := datadir.Open(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: DataDir %s: %w", c.DataDir, err)
	}
	warnOfUnit(c.Logger, "Config.DataWait", c.DataWait)
	warnOfUnit(c.Logger, "Config.DataMaxAge", c.DataMaxAge)
	warnOfUnit(c.Logger, "Config.DataTrust", c.DataTrust)
	if err := folder.Unlocked(); err != nil {
		c.Logger.Warn("cluster: the file system of DataDir has no locks, so make sure that no other node uses this folder", "err", err)
	}
	note, _ := folder.Found()
	if !named {
		c.Name = cmp.Or(note.Name, c.Name)
	}
	if c.DataOverride != "" && !note.Overridden && !folder.NamesAside() {
		c.Logger.Warn("cluster: DataOverride has no effect: the folder has no such file that could be used", "file", c.DataOverride)
	}
	return folder, nil
}

// undoFor bounds the handover of a node whose start has failed.
const undoFor = 4 * time.Second

// leaveAfterStart is Leave after a start that has failed or was canceled. It returns when the folder is in order: the
// node may have begun to read its file, or have the only copy of those entries by now.
func (n *Node) leaveAfterStart(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoFor)
	defer cancel()
	_ = n.Leave(ctx) // Start has an error already
	<-n.hasLeft
}
