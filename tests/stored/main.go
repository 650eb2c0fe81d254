// Stored records the data directory of a release, so that the test can open it without building that release.
//
// record.sh builds this program with the release's library. It starts a node, writes every kind of value, and stops the
// node. A file that begins with "Since" is left out for earlier releases. The upgrade trials open the directories of whole
// clusters.
//
// A recording never changes, and so neither does what a file here writes. A new encoding gets a new file, and a row in the
// test's list of kinds.
package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"flag"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/peercache/peercache/cluster"
)

// manifestFile is in a recording beside the node's own files.
const manifestFile = "manifest.json"

// manifest has what differs from one recording to the next.
type manifest struct {
	Commit         string
	Began, Stopped time.Time         // all was written between these
	Cookies        map[string]string // by store and user
	LockToken      int64
}

// writers each write a kind of value. The files add them, so that any file can be left out.
var writers []func(context.Context, *cluster.Node, *manifest) error

func main() {
	m := manifest{Cookies: make(map[string]string)}
	flag.StringVar(&m.Commit, "commit", "", "the release's commit")
	dir := flag.String("to", "", "the new directory for the recording")
	flag.Parse()
	if err := os.Mkdir(*dir, 0o755); err != nil {
		log.Fatal(err)
	}
	if err := record(&m, *dir); err != nil {
		log.Fatal(errors.Join(err, os.RemoveAll(*dir)))
	}
}

var secret = sha256.Sum256([]byte("only these recordings use this secret"))

// configure sets up the node, at the recording and in the test.
func configure(cfg *cluster.Config, dir string) {
	cfg.Name, cfg.Secret, cfg.DataDir = "a", hex.EncodeToString(secret[:]), dir
}

func record(m *manifest, dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cfg := cluster.Config{Bind: "127.0.0.1:0", RequestTimeout: 10 * time.Second}
	configure(&cfg, dir)
	n, err := cluster.Start(ctx, cfg)
	if err != nil {
		return err
	}
	defer n.Close()

	m.Began = time.Now().UTC()
	for _, write := range writers {
		if err := write(ctx, n, m); err != nil {
			return err
		}
	}
	if err := n.Leave(ctx); err != nil {
		return err
	}
	m.Stopped = time.Now().UTC()
	if err := packSnapshot(dir); err != nil {
		return err
	}

	text, err := json.MarshalIndent(m, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, manifestFile), append(text, '\n'), 0o644)
}
