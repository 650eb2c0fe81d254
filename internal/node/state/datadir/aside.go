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

// A file that is not used may be the only copy of everybody's session, and the cause may be a mistake that is soon
// corrected. So the folder keeps one such file until it expires, and an operator can bring it back by its name.
//
// That name is a part of the file's name, and the time of the stop is the file's time of modification. So neither
// needs the secret with which the file was written.

const (
	asidePrefix = "unused-"
	// shortRun is how long an operator may need to notice a mistake.
	shortRun = 30 * time.Minute
)

var asideName = regexp.MustCompile(`^` + asidePrefix + `[0-9a-f]{16}$`)

// aside is a file that was not used. The zero value means that there is none.
type aside struct {
	name    string // for the log and the override
	savedAt time.Time
	size    int64
}

func (a *aside) file() string { return asidePrefix + a.name }

// findAside looks for the file that an earlier run has set aside.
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

// Aside returns the name of the file that is set aside, and when it expires, from now. The name is empty if there is none.
func (f *Dir) Aside() (name string, left time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.aside.name, f.cfg.MaxAge - max(f.cfg.Wall().Sub(f.aside.savedAt), 0)
}

// RemoveAside removes the file that is set aside.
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

// setAside takes the file of entries away. It keeps the file unless that is of no use to anybody.
//
// Of two files it keeps the later, but a smaller one must be readable and of a run that has lasted. After a start with a
// wrong secret, or without the others, the node has saved again. That file must not replace the one with all the sessions.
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
	_ = os.Chtimes(f.path(snapshotFile), time.Time{}, next.savedAt) // otherwise it is later by the time that the save took
	err = f.step("set aside", func() error { return rename(f.path(snapshotFile), f.path(next.file())) })
	if err == nil {
		f.aside = next
	}
	return err
}

// NamesAside reports whether the override names the file that is set aside.
func (f *Dir) NamesAside() bool {
	name, _ := f.Aside()
	return name != "" && strings.EqualFold(f.cfg.Override, name)
}

// LoadAside adds the entries of the file that is set aside to an image. For each key the newer entry stays. The file may
// be from before the node got its first secret. MarkUsed then removes it. A file that is damaged adds nothing.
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
