package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"go/version"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
)

// kinds says which checks apply to the recordings from which release on. A check may change what it has read.
var kinds = []struct {
	since string
	check func(*restored)
}{
	{"v0.3.0", checkValues},
	{"v0.3.0", checkRemovals},
	{"v0.3.0", checkRows(openLoaded)},
	{"v0.3.0", checkRedis},
	{"v0.3.0", checkLocks},
	{"v0.3.0", checkSessions("scs", openSCS)},
	{"v0.3.0", checkSessions("gorilla", openGorilla)},
	{"v0.3.0", checkSessions("vendure", openVendure)},
	{"v0.5.0", checkSessions("fiber", openFiber)},
	{"v0.6.0", checkFiberPlain},
	{"v0.6.0", checkChanges},
	{"v0.7.0", checkAllFields},
	{"v0.9.0", checkRows(openLoadingCache)},
	{"v0.14.0", checkLimits},
	{"v0.14.0", checkJob},
}

// restored is a node that has started on a recording.
type restored struct {
	*testing.T
	*manifest
	node *cluster.Node
}

// The test's clock is virtual and begins at the time of the recording, so no TTL and no age depends on today's date.
func TestDataOfEveryReleaseOpens(t *testing.T) {
	for _, recording := range recordings(t) {
		release := filepath.Base(recording)
		t.Run(release, func(t *testing.T) {
			m, dir := readManifest(t, recording), unpack(t, recording)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(m.Stopped.Add(downtime)))
				n := clustertest.Start(t, 1, func(cfg *cluster.Config) { configure(cfg, dir) })[0]
				if s := n.Stats(); s.Restored == 0 {
					t.Fatalf("nothing is restored, with the cause %q", s.NotRestored)
				}
				for _, kind := range kinds {
					if !isBefore(release, kind.since) {
						kind.check(&restored{t, m, n})
					}
				}
			})
		})
	}
}

func recordings(t *testing.T) []string {
	dirs, err := filepath.Glob("testdata/v*")
	must(t, err)
	return dirs
}

func readManifest(t *testing.T, recording string) *manifest {
	text, err := os.ReadFile(filepath.Join(recording, manifestFile))
	must(t, err)
	m := new(manifest)
	must(t, json.Unmarshal(text, m))
	return m
}

// unpack returns the data directory as the release has left it.
func unpack(t *testing.T, recording string) string {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(recording)))
	packed, err := os.ReadFile(filepath.Join(dir, packedFile))
	must(t, err)
	r, err := gzip.NewReader(bytes.NewReader(packed))
	must(t, err)
	snapshot, err := io.ReadAll(r)
	must(t, err)
	must(t, toggleEncryption(snapshot))
	must(t, os.WriteFile(filepath.Join(dir, snapshotFile), snapshot, 0o600))
	return dir
}

// isBefore compares versions such as v0.9.0 and v0.14.0.
func isBefore(a, b string) bool {
	return version.Compare("go"+strings.TrimPrefix(a, "v"), "go"+strings.TrimPrefix(b, "v")) < 0
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
