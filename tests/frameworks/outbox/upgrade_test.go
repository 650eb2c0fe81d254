//go:build unix

package outbox_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/peercache/peercache/outbox"
)

const released = "daa9a544" // v0.7.0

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

// buildReleased returns a replica with the released package outbox. The rest is today's, and so is compiled already.
func buildReleased(t *testing.T) string {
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
			replaced[filepath.Join(top, folder, filepath.Base(file))] = file
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replaced})
	must(t, err)
	must(t, os.WriteFile(filepath.Join(old, "overlay"), overlay, 0o644))
	program := filepath.Join(old, "replica")
	run(".", "go", "test", "-c", "-vet=off", "-overlay", filepath.Join(old, "overlay"), "-o", program)
	return program
}

func TestUpgrade(t *testing.T) {
	db := startDatabase(t)
	program := buildReleased(t)
	migrateAsReleased := func(config outbox.Config) {
		text, err := json.Marshal(config)
		must(t, err)
		cmd := exec.Command(program)
		cmd.Env = append(os.Environ(), "MIGRATE="+string(text))
		migration, err := cmd.Output()
		must(t, err)
		db.run(string(migration))
	}

	t.Log("both followers work with the released tables and triggers")
	migrateAsReleased(shopConfig)
	old := startProgram(t, program, db.Address, nil)
	present := startReplica(t, db.Address, nil, old)
	db.changeInAllWays(old, present)

	t.Log("neither takes the other's notes for a change")
	const notes = `SELECT string_agg(xmin::text, ' ' ORDER BY rule) FROM peercache_outbox.rules`
	db.expectStart(rowsOnly, "<nil>", "[]")
	before := db.text(notes + ` WHERE rule NOT LIKE '%/2'`)
	second := startProgram(t, program, db.Address, nil, old)
	if after := db.text(notes + ` WHERE rule NOT LIKE '%/2'`); after != before {
		t.Errorf("the notes had the versions %s, and now have %s", before, after)
	}
	must(t, second.leave())

	t.Log("the released follower starts and works after the new migration")
	db.migrate(shopConfig)
	must(t, old.leave())
	db.changeInAllWays(present)
	must(t, present.leave())
	db.changeInAllWays(startProgram(t, program, db.Address, nil))

	t.Log("a released rule for citext starts, and is reported until the new migration")
	db.run(`CREATE EXTENSION citext; CREATE TABLE orders (id citext)`)
	migrateAsReleased(ordersConfig)
	db.expectStart(ordersConfig, "citext", "[]")
	db.migrate(ordersConfig)
	db.expectStart(ordersConfig, "<nil>", "[{orders no_keys}]")
}
