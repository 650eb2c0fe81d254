package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"time"
)

// An unused snapshot may be the only copy of everybody's session, and the cause may be a mistake that is soon corrected.
// So the data directory sets one unused snapshot aside until it expires, and an operator can restore it by its ID.
//
// The ID is part of the file's name, and the time of the stop is the file's modification time. So both can be read
// without the secret with which the snapshot was written.

const (
	asidePrefix = "unused-"
	// shortRun is how long an operator may need to notice a mistake. A snapshot that was saved within this time after
	// the set-aside one does not replace it if it is smaller.
	shortRun = 30 * time.Minute
)

var asideName = regexp.MustCompile(`^` + asidePrefix + `[0-9a-f]{16}$`)

// aside describes an unused snapshot that is kept on disk. The zero value means that there is none.
type aside struct {
	name    string // the snapshot's ID, as logged and as given in Config.Override
	savedAt time.Time
	size    int64
}

func (a *aside) file() string { return asidePrefix + a.name }

// findAside looks for a snapshot that an earlier run has set aside. Of several, it picks the largest.
func (f *Dir) findAside() error {
	list, err := os.ReadDir(f.cfg.Path)
	if err != nil {
		return err
	}
	for _, entry := range list {
		if !asideName.MatchString(entry.Name()) || !entry.Type().IsRegular() {
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if info.Size() > f.aside.size {
			f.aside = aside{strings.TrimPrefix(entry.Name(), asidePrefix), info.ModTime(), info.Size()}
		}
	}
	return nil
}

// Aside returns the ID of the set-aside snapshot, and the time left until it expires. name is empty if there is none.
func (f *Dir) Aside() (name string, left time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.aside.name, f.cfg.MaxAge - max(f.cfg.Wall().Sub(f.aside.savedAt), 0)
}

// RemoveAside deletes the set-aside snapshot, if there is one.
func (f *Dir) RemoveAside() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.removeAside()
}

func (f *Dir) removeAside() error {
	if f.aside.name == "" {
		return nil
	}
	if err := f.remove(f.aside.file()); err != nil {
		return err
	}
	f.aside = aside{}
	return nil
}

// setAside renames the unused snapshot so that an operator can still restore it. It deletes the snapshot instead if the
// last run crashed or did not finish saving.
//
// Only one snapshot is kept aside, normally the later. But a damaged one never replaces the earlier, and a smaller one
// only if it is readable and was saved over shortRun later. Otherwise a brief start with a wrong secret, or without the
// other nodes, would replace the snapshot that has all the sessions.
func (f *Dir) setAside(why *Fault) error {
	info, err := os.Lstat(f.path(snapshotFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	next := aside{fmt.Sprintf("%016x", random()), info.ModTime(), info.Size()}
	if f.manifest.Stage == Saved || f.manifest.Stage == Reading {
		next.name, next.savedAt = f.manifest.SnapshotName(), f.manifest.At
	}
	lasted := why.Cause != Foreign && why.Cause != Newer && next.savedAt.Sub(f.aside.savedAt) > shortRun
	worse := f.aside.name != "" && (next.size < f.aside.size && !lasted || why.Cause == Damaged)
	if worse || why.Cause == Unsaved || why.Cause == Crashed {
		return f.remove(snapshotFile)
	}
	if err := f.removeAside(); err != nil {
		return err
	}
	// The modification time records when the node stopped. If this fails, it is only late by the duration of the save.
	_ = os.Chtimes(f.path(snapshotFile), time.Time{}, next.savedAt)
	err = f.step("set aside", func() error { return rename(f.path(snapshotFile), f.path(next.file())) })
	if err == nil {
		f.aside = next
	}
	return err
}

// NamesAside reports whether Config.Override is the ID of the set-aside snapshot.
func (f *Dir) NamesAside() bool {
	name, _ := f.Aside()
	return name != "" && strings.EqualFold(f.cfg.Override, name)
}

// LoadAside adds the entries of the set-aside snapshot to image, keeping the newer entry of each key. It also reads a
// snapshot from before the node had a secret. A damaged snapshot adds nothing. MarkUsed later deletes a loaded one.
func (f *Dir) LoadAside(ctx context.Context, image *Image) *Fault {
	f.mu.Lock()
	defer f.mu.Unlock()
	keys := *f.keys.Load()
	keys.Secrets = append([][]byte{noSecret()}, keys.Secrets...)
	if failed := f.readFile(f.aside.file(), snapshotFile, keys, func(r *frameReader) *Fault { return r.verify(ctx) }); failed != nil {
		return failed
	}
	age := max(f.cfg.Wall().Sub(f.aside.savedAt), 0)
	failed := f.readFile(f.aside.file(), snapshotFile, keys, func(r *frameReader) *Fault {
		image.readsAside = true
		return image.read(context.WithoutCancel(ctx), r, 0, age)
	})
	if failed == nil {
		f.usedAside, f.aside = f.aside.file(), aside{}
	}
	return failed
}
