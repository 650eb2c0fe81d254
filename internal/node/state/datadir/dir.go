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

// The files of a data directory.
const (
	lockFile     = "lock"
	manifestFile = "note"
	nextManifest = "note.new"
	snapshotFile = "entries"
)

// Config configures a node's data directory. cluster.Config explains the settings.
type Config struct {
	Path     string
	Keys     Keys
	MaxAge   time.Duration
	Override string
	Wall     func() time.Time
	// Disk, if not nil, is called before each disk operation. Tests return an error from it to make the operation fail.
	Disk func(step string) error
}

// Dir is the open data directory of a running node. Any goroutine may call its methods.
type Dir struct {
	cfg      Config
	keys     atomic.Pointer[Keys]
	found    Manifest // see Found
	fault    *Fault   // see Found
	unlocked error    // see Unlocked
	inPlace  bool     // the file system cannot sync a directory, so the manifest is overwritten instead of renamed

	mu         sync.Mutex // guards the files, and what follows
	lock       *os.File   // nil after Close
	manifest   Manifest   // the manifest that is on disk now
	aside      aside
	usedAside  string // the name of the file that LoadAside has read, which MarkUsed deletes
	markedUsed bool   // MarkUsed has succeeded, so this run may have served
}

func random() uint64 { return 1 + rand.Uint64N(math.MaxUint64) }

// Found returns the manifest that Open has read, and the reason why there is no usable snapshot. The fault is nil for a
// new directory, and after a run that handed all its entries over to other nodes.
func (f *Dir) Found() (Manifest, *Fault) { return f.found, f.fault }

// Unlocked returns why the file system could not lock the data directory, or nil if it is locked.
func (f *Dir) Unlocked() error { return f.unlocked }

// Age returns how long ago the manifest that Open found was written, or 0 if no run has served from the directory.
func (f *Dir) Age() time.Duration {
	if f.found.Stage == Unused {
		return 0
	}
	return max(f.cfg.Wall().Sub(f.found.At), 0)
}

// SetSecrets replaces the secrets with which files are written.
func (f *Dir) SetSecrets(secrets [][]byte) { f.keys.Store(&Keys{f.cfg.Keys.Cluster, secrets}) }

// Load reads the snapshot into the store. The slots do not use the entries until Image.Restore is called. After a
// fault, none of them is left in the store.
func (f *Dir) Load(ctx context.Context, m Memory) (*Image, *Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// Record that reading has begun. A snapshot that kills the process, for example by its size, is then not read again.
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

// MarkUsed records on disk that the run after last has begun to serve, so that the snapshot is never restored twice. It
// deletes the snapshot, or sets it aside if unused gives a reason why it was not restored. If the disk has no room for a
// new manifest, MarkUsed erases the old one, so that the directory cannot claim that an earlier run was the last.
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

// Leave records in the manifest that the node has left gracefully, and saves the entries of m unless m is nil. If the node
// has never served, Leave puts the directory back into the state in which Open found it.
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
	now := m.Clock.Uptime() // the uptime at n.At, from which the saved TTLs count
	n.Stage = Saving
	r.Values, err = f.save(n, m, now)
	// If the disk is full, delete the set-aside snapshot and retry, because the current entries matter more.
	if isFull(err) && f.aside.name != "" && f.removeAside() == nil {
		r.Values, err = f.save(n, m, now)
	}
	if err != nil {
		n.failure = err.Error()
		_ = f.remove(snapshotFile) // frees room for the manifest; if this fails, the next run removes the file
		_ = f.writeManifest(n)     // if this fails, the next run reports that the node ended while saving
		return r, err
	}
	r.SnapshotID = n.SnapshotName()
	return r, nil
}

// save writes the manifest n, whose Stage is Saving, and then the snapshot. Finally it sets the stage to Saved.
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
	// A run that cannot read the manifest takes the time of the stop from the snapshot's modification time.
	_ = os.Chtimes(f.path(snapshotFile), time.Time{}, n.At)
	return values, f.setStage(Saved)
}

// Close waits for the disk operation in progress and unlocks the directory. Later operations fail. f may be nil.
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

// writeManifest replaces the manifest atomically. If f.inPlace is set, a crash may leave a damaged manifest instead,
// which is safe because no snapshot is restored without a valid one.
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

// eraseManifest durably removes or empties the manifest. It works on a full disk.
func (f *Dir) eraseManifest() error {
	if f.inPlace {
		return f.overwriteFile(manifestFile, nil)
	}
	return errors.Join(f.remove(manifestFile), f.sync())
}

func (f *Dir) path(name string) string { return filepath.Join(f.cfg.Path, name) }
