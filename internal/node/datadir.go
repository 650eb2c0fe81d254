package node

import (
	"cmp"
	"fmt"
	"time"

	"github.com/peercache/peercache/internal/node/membership/restart"
	"github.com/peercache/peercache/internal/node/state/datadir"
	"github.com/peercache/peercache/internal/timing"
)

// reportWait calls Config.OnDataWait with what the starting node waits for.
func (n *Node) reportWait(w restart.Waiting) {
	if n.Config.OnDataWait == nil {
		return
	}
	err := n.callbacks.Call("the function OnDataWait", func() error {
		n.Config.OnDataWait(w)
		return nil
	})
	if err != nil {
		n.log.Warn("cluster: OnDataWait has failed", "err", err)
	}
}

// openDataDir opens DataDir, if there is one. A node that was not given a name gets that of its last run.
func (c *Config) openDataDir(named bool) (*datadir.Dir, error) {
	if c.DataDir == "" {
		return nil, nil
	}
	cfg := datadir.Config{
		Path: c.DataDir, Keys: datadir.Keys{Cluster: c.Cluster}, MaxAge: c.DataMaxAge, Override: c.DataOverride,
		Wall: c.Env.Wall, Disk: c.Env.Disk,
	}
	if cfg.Wall == nil {
		cfg.Wall = time.Now
	}
	var err error
	if c.Secret != "" {
		if cfg.Keys.Secrets, err = deriveKeys(dataDirKeys, c.Secret, c.OldSecrets); err != nil {
			return nil, err
		}
	}
	dataDir, err := datadir.Open(cfg)
	if err != nil {
		return nil, fmt.Errorf("cluster: DataDir %s: %w", c.DataDir, err)
	}
	timing.WarnOfUnit(c.Logger, "Config.DataWait", c.DataWait)
	timing.WarnOfUnit(c.Logger, "Config.DataMaxAge", c.DataMaxAge)
	if err := dataDir.Unlocked(); err != nil {
		c.Logger.Warn("cluster: the file system of DataDir has no locks, so make sure that no other node uses this directory", "err", err)
	}
	manifest, _ := dataDir.Found()
	if !named {
		c.Name = cmp.Or(manifest.Name, c.Name)
	}
	if c.DataOverride != "" && !manifest.Overridden && !dataDir.NamesAside() {
		c.Logger.Warn("cluster: DataOverride has no effect: the data directory has no usable snapshot of that name", "file", c.DataOverride)
	}
	return dataDir, nil
}
