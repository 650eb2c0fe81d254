package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
)

// release is a copy of the source of an earlier commit.
type release struct {
	commit string
	goTool string
	root   string // of this version's source
	dir    string // has the old source and its programs
	shared string // has the programs of this version, for all releases
}

// A release has a feature if it has that part of the source.
const (
	dataFolders = "tests/cluster/restart"
	sortedSets  = "redisfront/internal/keyop/sorted_sets.go"
	messages    = "pubsub"
	fourBackups = "internal/node/roster/backups_test.go"
)

// build is a program that was built from one version.
type build struct {
	name, program string
	maxBackups    int
}

func checkOutAll(ctx context.Context, goTool string, commits []string, shared string) ([]*release, error) {
	var all []*release
	for _, commit := range commits {
		r, err := checkOut(ctx, goTool, commit, shared)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

// checkOut copies the source of a commit into a new folder in shared, and adds this version's program replica to it.
func checkOut(ctx context.Context, goTool, commit, shared string) (*release, error) {
	dir, err := os.MkdirTemp(shared, "release-")
	if err != nil {
		return nil, err
	}
	root, err := command(ctx, "", goTool, "list", "-m", "-f", "{{.Dir}}", "github.com/peercache/peercache")
	if err != nil {
		return nil, err
	}
	r := &release{commit: commit, goTool: goTool, root: root, dir: dir, shared: shared}
	archive := filepath.Join(dir, "release.tar")
	if _, err := command(ctx, root, "git", "archive", "--prefix=source/", "-o", archive, "--end-of-options", commit); err != nil {
		return nil, err
	}
	if _, err := command(ctx, dir, "tar", "-xf", archive); err != nil {
		return nil, err
	}
	for _, pkg := range []string{"tests/chaos/call", "tests/chaos/replica"} {
		to := filepath.Join(dir, "source", pkg)
		if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(filepath.Join(root, pkg)))); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// has reports whether the release has a package or a file.
func (r *release) has(pkg string) bool {
	_, err := os.Stat(filepath.Join(r.dir, "source", pkg))
	return !errors.Is(err, os.ErrNotExist)
}

// build builds a package of the module from the release and from this version. The go command skips a program that is there.
func (r *release) build(ctx context.Context, pkg string) (released, next build, err error) {
	released = build{r.commit, filepath.Join(r.dir, "released-"+path.Base(pkg)), 2}
	if r.has(fourBackups) {
		released.maxBackups = 4
	}
	next = build{"this version", filepath.Join(r.shared, "next-"+path.Base(pkg)), 4}
	if _, err = command(ctx, filepath.Join(r.dir, "source"), r.goTool, "build", "-o", released.program, "./"+pkg); err == nil {
		_, err = command(ctx, r.root, r.goTool, "build", "-o", next.program, "./"+pkg)
	}
	return released, next, err
}

// command runs a program in a directory, and returns its output.
func command(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%q: %w\n%s", args, err, bytes.TrimSpace(stderr.Bytes()))
	}
	return string(bytes.TrimSpace(out)), nil
}
