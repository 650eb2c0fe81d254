//go:build unix

package outbox_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/peercache/peercache/outbox"
)

var releases = map[string]string{
	"v0.7.0":  "daa9a544",
	"v0.8.0":  "614dbeec",
	"v0.9.0":  "338b518b",
	"v0.10.0": "904861ce",
	"v0.11.0": "da0d2a72",
	"v0.12.0": "a8e857fe",
	"v0.13.0": "75d93770",
}

// printsMigration makes the released test program print its migration for a Config.
const printsMigration = `package outbox_test

import ("encoding/json"; "os"; "github.com/peercache/peercache/outbox")

func init() {
	var config outbox.Config
	if json.Unmarshal([]byte(os.Getenv("MIGRATE")), &config) == nil {
		migration, _ := config.SQL()
		os.Stdout.WriteString(migration)
		os.Exit(0)
	}
}`

// hiddenMethods has the methods that a released package outbox calls, by their package.
var hiddenMethods = map[string]string{
	"cluster": `package cluster
import "github.com/peercache/peercache/internal/node"
func (n *Node) Ring() map[string]int { return node.Of(n).Ring() }`,
	"local": `package local
import "github.com/peercache/peercache/internal/node/operations/journal"
func (t *TextCache) CheckKeys(keys ...string) error { return forOutbox{t.core}.CheckKeys(keys...) }
func (t *TextCache) KeyFields() []string { return forOutbox{t.core}.KeyFields() }
func (t *TextCache) KeyKinds() []string { return forOutbox{t.core}.KeyKinds() }
func (t *TextCache) Removal(keys, tags []string, all bool) journal.Removal { return t.core.removal(keys, tags, all) }`,
}

// buildReleased returns a replica with the released package outbox. The rest is today's, and so is compiled only once.
func buildReleased(t testing.TB, released string) string {
	if exec.Command("git", "cat-file", "-e", released).Run() != nil {
		t.Skip("this clone lacks the commit " + released)
	}
	top, err := filepath.Abs("../../..")
	must(t, err)
	old := t.TempDir()
	run := func(dir string, args ...string) {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%q: %v\n%s", args, err, out)
		}
	}
	folders := []string{"outbox", "tests/frameworks/outbox", "tests/tools/postgres"}
	run(top, append([]string{"git", "archive", "-o", filepath.Join(old, "tar"), released}, folders...)...)
	run(old, "tar", "-xf", "tar")
	must(t, os.WriteFile(filepath.Join(old, folders[1], "print_test.go"), []byte(printsMigration), 0o644))
	replaced := make(map[string]string)
	for _, folder := range folders {
		present, _ := filepath.Glob(filepath.Join(top, folder, "*.go"))
		for _, file := range present {
			replaced[file] = ""
		}
		former, _ := filepath.Glob(filepath.Join(old, folder, "*.go"))
		for _, file := range former {
			source, err := os.ReadFile(file)
			must(t, err)
			source = bytes.ReplaceAll(source, []byte("internal/node/journal"), []byte("internal/node/operations/journal")) // its path up to v0.12.0
			must(t, os.WriteFile(file, source, 0o644))
			replaced[filepath.Join(top, folder, filepath.Base(file))] = file
		}
	}
	for folder, source := range hiddenMethods {
		file := filepath.Join(old, folder+".go")
		must(t, os.WriteFile(file, []byte(source), 0o644))
		replaced[filepath.Join(top, folder, "released.go")] = file
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(old, "overlay"), overlay, 0o644))
	program := filepath.Join(old, "replica")
	run(".", "go", "test", "-c", "-vet=off", "-overlay", filepath.Join(old, "overlay"), "-o", program)
	return program
}

func (d *database) migrateWith(program string, config outbox.Config) {
	text, err := json.Marshal(config)
	must(d.t, err)
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), "MIGRATE="+string(text))
	migration, err := cmd.Output()
	must(d.t, err)
	d.run(string(migration))
}

func TestUpgrade(t *testing.T) {
	for version, commit := range releases {
		t.Run(version, func(t *testing.T) { testUpgrade(t, version, buildReleased(t, commit)) })
	}
}

func testUpgrade(t *testing.T, version, program string) {
	db := startDatabase(t)
	db.migrateWith(program, shopConfig)
	db.run(`CREATE ROLE app LOGIN; GRANT SELECT ON products TO app; GRANT USAGE ON SCHEMA peercache_outbox TO app;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA peercache_outbox TO app`)
	app := db.Address + " user=app"                        // it gets no rights for a later table
	isTooOld := version == "v0.7.0" || version == "v0.8.0" // the later ones have the present triggers

	old := startProgram(t, program, app, nil)
	if isTooOld {
		t.Log("the present follower asks for the new migration, and does not disturb the released one")
		db.expectRefusal(rowsOnly, "Config.SQL")
		db.changeInAllWays(old)
		db.migrate(shopConfig)
	}

	t.Log("both followers work with these tables and triggers")
	present := startReplica(t, app, nil, old)
	db.changeInAllWays(old, present)

	t.Log("and after the new migration, while the released follower polls")
	db.migrate(shopConfig)
	db.changeInAllWays(old, present)

	t.Log("neither takes the other's notes for a change")
	const notes = `SELECT string_agg(xmin::text, ' ' ORDER BY rule) FROM peercache_outbox.rules`
	startBoth := func() {
		must(t, startProgram(t, program, app, nil, old).leave())
		must(t, startReplica(t, app, nil, old).leave())
	}
	startBoth()
	before := db.text(notes)
	startBoth()
	if after := db.text(notes); after != before {
		t.Errorf("the notes had the versions %s, and now have %s", before, after)
	}

	t.Log("a crash clears the caches of both")
	db.awaitCurrent(old, present)
	loads := func() uint64 { return old.call(request{Read: idCount}).Loads + present.call(request{}).Loads }
	loaded := loads()
	db.SetMaxIdleConns(0)
	db.Restart()
	db.SetMaxIdleConns(2)
	await(t, "the rows are loaded again", func() bool { return loads() >= loaded+idCount })
	await(t, "all caches are cleared", func() bool { return db.records() == "" })

	t.Log("the new follower polls, and a released replica runs its migration again")
	must(t, old.leave())
	old = startProgram(t, program, app, nil, present)
	db.changeInAllWays(old, present)
	if !isTooOld {
		db.migrateWith(program, shopConfig)
		db.changeInAllWays(old, present)
	}

	t.Log("the released follower works alone after the new migration")
	db.migrate(shopConfig)
	must(t, old.leave())
	must(t, present.leave())
	db.changeInAllWays(startProgram(t, program, app, nil))

	t.Log("the released migration runs after the new one")
	db.expectStart(rowsOnly, "<nil>", "[]")
	db.migrateWith(program, shopConfig)
	if isTooOld {
		db.expectRefusal(rowsOnly, "v0.8.0 or earlier: run Config.SQL")
	} else {
		db.expectStart(rowsOnly, "<nil>", "[]")
	}

	if version == "v0.7.0" {
		t.Log("a released rule for citext is refused until the new migration")
		db.run(`CREATE EXTENSION citext; CREATE TABLE orders (id citext)`)
		db.migrateWith(program, ordersConfig)
		db.expectRefusal(ordersConfig, "run Config.SQL")
		db.migrate(ordersConfig)
		db.expectStart(ordersConfig, "<nil>", "[{orders no_keys}]")
	}
}

// BenchmarkReleasedBacklog is BenchmarkHeldBacklog for the released followers, with their own triggers and with today's.
func BenchmarkReleasedBacklog(b *testing.B) {
	for version, commit := range releases {
		program := buildReleased(b, commit)
		for _, triggers := range []string{"own", "today's"} {
			b.Run(version+" with "+triggers, func(b *testing.B) {
				db := startDatabase(b)
				db.run(fillShop)
				db.migrateWith(program, shopConfig)
				if triggers != "own" {
					db.migrate(shopConfig)
				}
				db.measureHeldBacklog(startProgram(b, program, db.Address, nil))
			})
		}
	}
}
