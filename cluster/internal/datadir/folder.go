package datadir

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/peercache/peercache/cluster/internal/codec"
)

// The files of a folder.
const (
	lockFile    = "lock"
	noteFile    = "note"
	nextNote    = "note.new"
	entriesFile = "entries"
)

// maxEarly is how far the clock may have gone back since a file was made.
const maxEarly = time.Minute

var errInUse = errors.New("another node uses this folder")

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

// Folder is the folder of a running node. Any goroutine may call its methods.
type Folder struct {
	cfg   Config
	keys  atomic.Pointer[Keys]
	found Note   // see Found
	fault *Fault // see Found

	mu   sync.Mutex // guards the files, and what follows
	lock *os.File   // nil after Close
	note Note       // as it is on the disk
	void bool       // this run may have served
}

// Open makes a folder if there is none, locks it, and reads its note. It changes nothing that an earlier run has left.
func Open(cfg Config) (*Folder, error) {
	var err error
	if cfg.Path, err = filepath.Abs(cfg.Path); err != nil { // the application may change its working directory
		return nil, err
	}
	if err := os.MkdirAll(cfg.Path, 0o700); err != nil {
		return nil, err
	}
	f := &Folder{cfg: cfg}
	f.keys.Store(&cfg.Keys)
	if f.lock, err = lock(f.path(lockFile)); err != nil {
		return nil, err
	}
	if f.note, f.fault = f.readNote(); f.note.Folder == 0 {
		f.note = Note{Folder: random()}
	}
	if f.fault == nil && f.note.Stage == Unused {
		err = f.writeNote(f.note) // others may come to need this folder before it has served
	} else {
		err = errors.Join(f.writeFile(nextNote, func(*frameWriter) error { return nil }), f.remove(nextNote))
	}
	if err != nil && !isFull(err) {
		f.Close()
		return nil, err
	}
	f.found = f.note
	f.assess()
	return f, nil
}

func random() uint64 { return 1 + rand.Uint64N(math.MaxUint64) }

// assess sets found and fault from the note alone.
func (f *Folder) assess() {
	n := &f.found
	age := f.cfg.Wall().Sub(n.At)
	switch {
	case n.Stage == Unused:
		return
	case n.Stage == Voided:
		f.fault = fault(Crashed, "the node did not leave in order")
		return
	case n.Stage == Saving:
		f.fault = fault(Unsaved, "the file was not completed: %s", cmp.Or(n.Failure, "the node ended while it wrote"))
	case n.Stage == Reading:
		f.fault = fault(Interrupted, "the node ended while it read the file")
	case n.Stage == Saved && age > f.cfg.MaxAge:
		f.fault = fault(Expired, "the file is %v old, and the limit is %v", age.Round(time.Second), f.cfg.MaxAge)
	case n.Stage == Saved && age < -maxEarly:
		f.fault = fault(Expired, "the age of the file is not known: the clock has gone back by %v", -age.Round(time.Second))
	}
	if f.fault != nil {
		n.Stage = Left
	}
	if age > f.cfg.MaxAge {
		n.Needs = nil // their files are as old
	}
	n.Overridden = n.Stage == Saved && strings.EqualFold(f.cfg.Override, n.FileName())
}

// Found returns the note that Open has found, and why it has no file that could be used. A new folder has no fault, and
// neither has that of a node which has handed its entries over.
func (f *Folder) Found() (Note, *Fault) { return f.found, f.fault }

// Age returns how long ago the note was made that Open has found.
func (f *Folder) Age() time.Duration {
	if f.found.Stage == Unused {
		return 0
	}
	return max(f.cfg.Wall().Sub(f.found.At), 0)
}

// SetSecrets replaces the secrets with which files are written.
func (f *Folder) SetSecrets(secrets [][]byte) { f.keys.Store(&Keys{f.cfg.Keys.Cluster, secrets}) }

// Load puts the entries of the file into memory. They belong to no copy of a slot yet: see Image. After a fault none is
// left there.
func (f *Folder) Load(ctx context.Context, m Memory) (*Image, *Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	// A file that ends the process, as by its size, does so only once.
	if err := f.setStage(Reading); err != nil && !isFull(err) {
		return nil, unreadable(entriesFile, err)
	}
	image := &Image{memory: m}
	image.Drop()
	failed := f.readFile(entriesFile, func(r *frameReader) *Fault { return image.read(ctx, r, f.found.File, f.Age()) })
	if failed != nil {
		image.Drop()
		return nil, failed
	}
	return image, nil
}

// Void durably notes that this run serves. If the disk has no room for that, it removes the note: then the folder speaks
// for no earlier run either.
func (f *Folder) Void(name string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.remove(entriesFile); err != nil {
		return err
	}
	err := f.writeNote(Note{Name: name, Folder: f.found.Folder, Run: f.found.Run + 1, Stage: Voided, At: f.cfg.Wall()})
	if isFull(err) {
		err = errors.Join(f.remove(noteFile), f.sync())
	}
	f.void = err == nil
	return err
}

// Result says what Leave has saved.
type Result struct {
	File   string
	Values int
}

// Leave notes that the node has left in order, and saves the entries of m unless that is nil. If the node has never
// served, the folder is again as Open has found it.
func (f *Folder) Leave(name string, needs []Need, m *Memory) (r Result, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.void {
		if f.lock != nil && f.found.Stage == Saved && f.note.Stage == Reading {
			return r, f.setStage(Saved)
		}
		return r, nil
	}
	n := Note{Name: name, Folder: f.found.Folder, Run: f.found.Run + 1, Stage: Left, At: f.cfg.Wall(), File: random(), Needs: needs}
	if m == nil {
		return r, f.writeNote(n)
	}
	now := m.Clock.Uptime() // the same moment as At
	n.Stage = Saving
	if err := f.writeNote(n); err != nil {
		return r, err
	}
	err = f.writeFile(entriesFile, func(w *frameWriter) (err error) {
		r.Values, err = m.save(w, n.File, now)
		return err
	})
	if err == nil {
		err = f.setStage(Saved)
	}
	if err != nil {
		n.Failure = err.Error()
		_ = f.remove(entriesFile) // to make room; the next run removes it otherwise
		_ = f.writeNote(n)        // or the next run says that the node ended while it wrote
		return r, err
	}
	r.File = n.FileName()
	return r, nil
}

// Close waits for a step that has begun, and lets another node have the folder. All later steps fail. f may be nil.
func (f *Folder) Close() {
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

func (f *Folder) setStage(s Stage) error {
	n := f.note
	n.Stage = s
	return f.writeNote(n)
}

// readNote returns the zero Note if there is none.
func (f *Folder) readNote() (n Note, failed *Fault) {
	if _, err := os.Lstat(f.path(noteFile)); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(f.path(entriesFile)); err == nil {
			return n, fault(Damaged, "the file %q is gone", noteFile)
		}
		return n, nil
	}
	failed = f.readFile(noteFile, func(r *frameReader) *Fault {
		b, failed := r.read()
		d := codec.NewDecoder(b)
		n = decodeNote(&d)
		if failed == nil && d.Failed() {
			return r.damaged()
		}
		if failed == nil {
			_, failed = r.read()
		}
		return failed
	})
	if failed != nil {
		return Note{}, failed
	}
	return n, nil
}

// writeNote replaces the note, wholly or not at all.
func (f *Folder) writeNote(n Note) error {
	if err := f.writeFile(nextNote, func(w *frameWriter) error { return w.write(n.append(nil)) }); err != nil {
		return err
	}
	if err := f.step("rename", func() error { return rename(f.path(nextNote), f.path(noteFile)) }); err != nil {
		return err
	}
	f.note = n
	return f.sync()
}

func (f *Folder) path(name string) string { return filepath.Join(f.cfg.Path, name) }
