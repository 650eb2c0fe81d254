package datadir

import (
	"context"
	"errors"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The files of a folder.
const (
	lockFile     = "lock"
	manifestFile = "note"
	nextManifest = "note.new"
	snapshotFile = "entries"
)

// Config says which folder a node has. cluster.Config explains the settings.
type Config struct {
	Path     string
	Keys     Keys
	MaxAge   time.Duration
	Override string
	Wall     func() time.Time
	// Disk, if not nil, is called before each step on the disk. An error makes that step fail.
	Disk func(step string) error
}

// Dir is the folder of a running node. Any goroutine may call its methods.
type Dir struct {
	cfg      Config
	keys     atomic.Pointer[Keys]
	found    Manifest // see Found
	fault    *Fault   // see Found
	unlocked error    // see Unlocked
	inPlace  bool     // the file system cannot sync a folder, so a new name may be lost with the power

	mu         sync.Mutex // guards the files, and what follows
	lock       *os.File   // nil after Close
	manifest   Manifest   // as it is on the disk
	aside      aside
	usedAside  string // the file that LoadAside has read
	markedUsed bool   // this run may have served
}

func random() uint64 { return 1 + rand.Uint64N(math.MaxUint64) }

// Found returns the note that Open has found, and why it has no file that could be used. A new folder has no fault, and
// neither has that of a node which has handed its entries over.
func (f *Dir) Found() (Manifest, *Fault) { return f.found, f.fault }

// Unlocked returns why the file system has not locked the folder, or nil if it has.
func (f *Dir) Unlocked() error { return f.unlocked }

// Age returns how long ago the note was made that Open has found.
func (f *Dir) Age() time.Duration {
	if f.found.Stage == Unused {
		return 0
	}
	return max(f.cfg.Wall().Sub(f.found.At), 0)
}

// SetSecrets replaces the secrets with which files are written.
func (f *Dir) SetSecrets(secrets [][]byte) { f.keys.Store(&Keys{f.cfg.Keys.Cluster, secrets}) }

// Load puts the entries of the file into memory. They belong to no copy of a slot yet: see Image. After a fault none is
// left there.
func (f *Dir) Load(ctx context.Context, m Memory) (*Image, *Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// A file that ends the process, as by its size, does so only once.
	if err := f.setStage(Reading); err != nil && !isFull(err) {
		return nil, unreadable(snapshotFile, err)
	}
	image := NewImage(m)
	image.beganEmpty = slices.ContainsFunc(f.found.Expected, func(x Absentee) bool { return x.absence == Skipped })
	failed := f.readFile(snapshotFile, snapshotFile, *f.keys.Load(), func(r *frameReader) *Fault {
		return image.read(ctx, r, f.found.SnapshotID, f.Age())
	})
	if failed != nil {
		image.Drop()
		return nil, failed
	}
	return image, nil
}

// MarkUsed durably notes that a run serves: the one after that of last. It takes the file away, and sets it aside if unused
// says why it is not used. If the disk has no room for a note, MarkUsed removes the old one: then the folder speaks for no
// earlier run either.
func (f *Dir) MarkUsed(last *Manifest, unused *Fault) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.usedAside != "" {
		if err := f.remove(f.usedAside); err != nil {
			return err
		}
	}
	var err error
	if unused == nil {
		err = f.remove(snapshotFile)
	} else {
		err = f.setAside(unused)
	}
	if err != nil && !isFull(err) {
		return err
	}
	n := Manifest{Name: last.Name, DirID: last.DirID, Run: last.Run + 1, Stage: InUse, At: f.cfg.Wall()}
	err = f.writeManifest(n)
	if isFull(err) {
		err = f.eraseManifest()
	}
	f.manifest, f.markedUsed = n, err == nil
	return err
}

// Result says what Leave has saved.
type Result struct {
	SnapshotID string
	Values     int
}

// Leave notes that the node has left in order, and saves the entries of m unless that is nil. If the node has never
// served, the folder is again as Open has found it.
func (f *Dir) Leave(needs []Need, history History, m *Memory) (r Result, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.markedUsed {
		if f.lock != nil && f.found.Stage == Saved && f.manifest.Stage == Reading {
			return r, f.setStage(Saved)
		}
		return r, nil
	}
	n := f.manifest
	n.Stage, n.At, n.SnapshotID = Left, f.cfg.Wall(), random()
	n.Needs, n.History = needs, history
	if m == nil {
		return r, f.writeManifest(n)
	}
	now := m.Clock.Uptime() // the same moment as At
	n.Stage = Saving
	r.Values, err = f.save(n, m, now)
	if isFull(err) && f.aside.name != "" && f.removeAside() == nil { // the present entries come first
		r.Values, err = f.save(n, m, now)
	}
	if err != nil {
		n.failure = err.Error()
		_ = f.remove(snapshotFile) // to make room; the next run removes it otherwise
		_ = f.writeManifest(n)     // or the next run says that the node ended while it wrote
		return r, err
	}
	r.SnapshotID = n.SnapshotName()
	return r, nil
}

// save writes the file of a note whose Stage is Saving.
func (f *Dir) save(n Manifest, m *Memory, now time.Duration) (values int, err error) {
	if err := f.writeManifest(n); err != nil {
		return 0, err
	}
	err = f.writeFile(snapshotFile, func(w *frameWriter) (err error) {
		values, err = m.save(w, n.SnapshotID, now)
		return err
	})
	if err != nil {
		return values, err
	}
	_ = os.Chtimes(f.path(snapshotFile), time.Time{}, n.At) // for a run that cannot read the note: see aside.go
	return values, f.setStage(Saved)
}

// Close waits for a step that has begun, and lets another node have the folder. All later steps fail. f may be nil.
func (f *Dir) Close() {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.lock != nil {
		_ = f.lock.Close() // nothing was written to it
		f.lock = nil
	}
}

func (f *Dir) setStage(s Stage) error {
	n := f.manifest
	n.Stage = s
	return f.writeManifest(n)
}

// writeManifest replaces the note, wholly or not at all. In place, a crash may also leave a damaged note, which vouches for nothing.
func (f *Dir) writeManifest(n Manifest) error {
	content := func(w *frameWriter) error { return w.write(n.History.append(n.append(nil))) }
	if f.inPlace {
		err := f.overwriteFile(manifestFile, content)
		if err == nil {
			f.manifest = n
		}
		return err
	}
	if err := f.writeFile(nextManifest, content); err != nil {
		return err
	}
	if err := f.step("rename", func() error { return rename(f.path(nextManifest), f.path(manifestFile)) }); err != nil {
		return err
	}
	f.manifest = n
	return f.sync()
}

// eraseManifest durably takes the note away. That needs no room on the disk.
func (f *Dir) eraseManifest() error {
	if f.inPlace {
		return f.overwriteFile(manifestFile, nil)
	}
	return errors.Join(f.remove(manifestFile), f.sync())
}

func (f *Dir) path(name string) string { return filepath.Join(f.cfg.Path, name) }
