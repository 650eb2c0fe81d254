//go:build long && linux

// Package dist tests what make dist has built. make test-dist runs it, through run.sh.
package dist

import (
	"debug/buildinfo"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// given returns a variable that run.sh sets.
func given(t *testing.T, name string) string {
	t.Helper()
	if os.Getenv("PEERCACHE_DIST") == "" {
		t.Skip("make test-dist runs this")
	}
	return os.Getenv(name)
}

// built returns the one file in dist that matches a pattern.
func built(t *testing.T, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(given(t, "PEERCACHE_DIST"), pattern))
	if len(found) != 1 {
		t.Fatalf("%s matches %q, error %v", pattern, found, err)
	}
	return found[0]
}

// run runs a program in dir, and returns what it has printed.
func run(t *testing.T, dir string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%q: %v\n%s", args, err, out)
	}
	return string(out)
}

// unpack returns a folder with the content of an archive in dist.
func unpack(t *testing.T, pattern string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, dir, "tar", "-xf", built(t, pattern))
	return dir
}

func readJSON(t *testing.T, file string, into any) {
	t.Helper()
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, into)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestEveryFileHasItsChecksum(t *testing.T) {
	dist := given(t, "PEERCACHE_DIST")
	checked := run(t, dist, "sha256sum", "--check", "checksums.txt")
	files, err := os.ReadDir(dist)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if !f.IsDir() && f.Name() != "checksums.txt" && !strings.Contains(checked, f.Name()+": OK") {
			t.Errorf("%s has no checksum", f.Name())
		}
	}
}

func TestEveryProgramNamesTheRelease(t *testing.T) {
	for _, program := range []string{
		unpack(t, "peercache_*64.tar.gz") + "/peercache",
		unpack(t, "peercache-vendure-linux-*.tgz") + "/package/peercache",
		given(t, "PEERCACHE_ROOT") + "/usr/bin/peercache",
	} {
		if got := run(t, "", program, "-version"); !strings.Contains(got, " "+given(t, "VERSION")) {
			t.Errorf("%s -version prints %q", program, got)
		}
	}
}

// checkNotices wants the terms of each module that a program says it has, and those of Go.
func checkNotices(t *testing.T, program, folder string) {
	t.Helper()
	info, err := buildinfo.ReadFile(program)
	if err != nil || len(info.Deps) == 0 {
		t.Fatalf("%s names no modules: %v", program, err)
	}
	text, err := os.ReadFile(filepath.Join(folder, "THIRD-PARTY"))
	if err != nil {
		t.Fatal(err)
	}
	titles := []string{"Go"}
	for _, module := range info.Deps {
		titles = append(titles, module.Path+"@"+module.Version)
	}
	for _, title := range titles {
		_, terms, _ := strings.Cut(string(text), "\n==== "+title+" ====\n")
		terms, _, _ = strings.Cut(terms, "\n==== ")
		if !strings.Contains(strings.ToLower(terms), "copyright") {
			t.Errorf("%s lacks the terms of %s", folder, title)
		}
	}
	if !strings.Contains(string(text), "developed at\nSoundCloud") {
		t.Errorf("%s lacks the file NOTICE of Prometheus", folder)
	}
}

func TestEveryProgramHasItsNotices(t *testing.T) {
	archive := unpack(t, "peercache_*64.tar.gz")
	checkNotices(t, archive+"/peercache", archive)
	npm := unpack(t, "peercache-vendure-linux-*.tgz") + "/package"
	checkNotices(t, npm+"/peercache", npm)
	debian := given(t, "PEERCACHE_ROOT")
	checkNotices(t, debian+"/usr/bin/peercache", debian+"/usr/share/doc/peercache")
}

// The plugin that is installed from a file must not send npm to a registry, which may lack the program's package.
func TestOnlyTheRegistrysPluginDependsOnTheProgram(t *testing.T) {
	var program, fromFile, fromRegistry struct {
		Name, Version        string
		OptionalDependencies map[string]string
	}
	readJSON(t, unpack(t, "peercache-vendure-linux-*.tgz")+"/package/package.json", &program)
	readJSON(t, unpack(t, "peercache-vendure-[0-9]*.tgz")+"/package/package.json", &fromFile)
	readJSON(t, unpack(t, "registry/*.tgz")+"/package/package.json", &fromRegistry)
	version := strings.TrimPrefix(given(t, "VERSION"), "v")
	if program.Version != version || fromFile.Version != version || fromRegistry.Version != version ||
		len(fromFile.OptionalDependencies) > 0 || fromRegistry.OptionalDependencies[program.Name] != version {
		t.Errorf("program %+v, from a file %+v, from a registry %+v", program, fromFile, fromRegistry)
	}
}

// This reads the image, because not every machine that can build one can run it.
func TestImage(t *testing.T) {
	if given(t, "ENGINE") == "none" {
		t.Skip("ENGINE=none has left the image out")
	}
	dir := unpack(t, "*.image.tar.gz")
	var manifests []struct {
		Config string
		Layers []string
	}
	readJSON(t, dir+"/manifest.json", &manifests)
	var image struct {
		Config struct {
			User        string
			Entrypoint  []string
			Env         []string
			Volumes     map[string]struct{}
			Healthcheck struct{ Test []string }
		}
	}
	readJSON(t, filepath.Join(dir, manifests[0].Config), &image)
	c := image.Config
	if _, ok := c.Volumes["/data"]; !ok || !slices.Contains(c.Env, "PEERCACHE_DATA_DIR=/data") || c.User != "65532:65532" ||
		!slices.Equal(c.Entrypoint, []string{"/peercache"}) || !slices.Equal(c.Healthcheck.Test, []string{"CMD", "/peercache", "health"}) {
		t.Errorf("the image has %+v", c)
	}
	root, openData := t.TempDir(), false
	for _, layer := range manifests[0].Layers {
		for line := range strings.Lines(run(t, root, "tar", "--numeric-owner", "-xvvf", filepath.Join(dir, layer))) {
			openData = openData || strings.HasSuffix(line, " data/\n") && strings.HasPrefix(line, "drwxrwxrw") && strings.Contains(line, " 65532/65532 ")
		}
	}
	if !openData {
		t.Error("the image's user does not own /data, or another user id cannot write to it")
	}
	checkNotices(t, root+"/peercache", root)
	if _, err := os.Stat(root + "/LICENSE"); err != nil {
		t.Error(err)
	}
	if got := run(t, "", root+"/peercache", "-version"); !strings.Contains(got, " "+given(t, "VERSION")) {
		t.Errorf("-version prints %q", got)
	}
}
