package datadir

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/peercache/peercache/internal/node/formats/codec"
)

// maxEarly is how far the clock may have gone back since a file was made.
const maxEarly = time.Minute

var errInUse = errors.New("another node uses this directory")

// Open makes a folder if there is none, locks it, and reads its note. It changes nothing that an earlier run has left.
func Open(cfg Config) (*Dir, error) {
	var err error
	if cfg.Path, err = filepath.Abs(cfg.Path); err != nil { // the application may change its working directory
		return nil, err
	}
	if err := os.MkdirAll(cfg.Path, 0o700); err != nil {
		return nil, err
	}
	f := &Dir{cfg: cfg}
	f.keys.Store(&cfg.Keys)
	if f.lock, err = os.OpenFile(f.path(lockFile), os.O_RDWR|os.O_CREATE, 0o600); err != nil {
		return nil, err
	}
	if err := f.open(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *Dir) open() error {
	if err := f.step("lock", func() error { return lock(f.lock) }); isUnsupported(err) {
		f.unlocked = err
	} else if err != nil {
		return err
	}
	if err := f.checkFiles(); err != nil {
		return err
	}
	f.inPlace = isUnsupported(f.sync())
	f.manifest, f.fault = f.readManifest()
	if f.manifest.DirID == 0 {
		f.manifest = NewManifest("")
	}
	var err error
	if f.fault == nil && f.manifest.Stage == Unused {
		err = f.writeManifest(f.manifest) // others may come to need this folder before it has served
	} else {
		err = errors.Join(f.writeFile(nextManifest, func(*frameWriter) error { return nil }), f.remove(nextManifest))
	}
	if err != nil && !isFull(err) {
		return err
	}
	f.found = f.manifest
	f.assess()
	return f.findAside()
}

// NewManifest returns the note of a new folder. It also replaces that of a folder which is a copy of another node's.
func NewManifest(name string) Manifest {
	return Manifest{Name: name, DirID: random(), History: History{From: 1}}
}

// checkFiles returns an error if the node may not read a file of the folder, or if one is somebody else's. Neither is damage.
func (f *Dir) checkFiles() error {
	ours := make(map[string]bool)
	var others []string
	for _, name := range []string{manifestFile, nextManifest, snapshotFile} {
		isOurs := false
		err := f.step("open "+name, func() (err error) {
			isOurs, err = beginsLikeOurs(f.path(name))
			return err
		})
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case errors.Is(err, fs.ErrPermission):
			return fmt.Errorf("%w: if another user has run the node, give the directory's files back to this one", err)
		case isOurs:
			ours[name] = true
		case err == nil:
			others = append(others, name)
		}
	}
	for _, name := range others {
		if !f.isDamaged(name, ours) {
			return fmt.Errorf("%q was not written by a node, and would be overwritten: move it away, or give the node a directory of its own", name)
		}
	}
	return nil
}

// isDamaged reports whether the other file shows that a file with a wrong beginning is a node's all the same.
func (f *Dir) isDamaged(name string, ours map[string]bool) bool {
	if info, err := os.Lstat(f.path(name)); err != nil || !info.Mode().IsRegular() {
		return false
	}
	if name != snapshotFile {
		return ours[snapshotFile]
	}
	n, failed := f.readManifest()
	return failed == nil && n.Stage >= Saving
}

// beginsLikeOurs reports whether a node may have written a file. After a loss of power a file may be short, or zeros.
func beginsLikeOurs(path string) (bool, error) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return false, err
	}
	file, err := os.Open(path)
	if err != nil {
		return false, err
	}
	defer file.Close()
	begin, err := io.ReadAll(io.LimitReader(file, int64(len(magic))))
	if err != nil {
		return false, err
	}
	return strings.HasPrefix(magic, string(begin)) || len(bytes.Trim(begin, "\x00")) == 0, nil
}

// readManifest returns the zero Manifest if there is none.
func (f *Dir) readManifest() (n Manifest, failed *Fault) {
	if _, err := os.Lstat(f.path(manifestFile)); errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Lstat(f.path(snapshotFile)); err == nil {
			return n, fault(Damaged, "the file %q is gone", manifestFile)
		}
		return n, nil
	}
	failed = f.readFile(manifestFile, manifestFile, *f.keys.Load(), func(r *frameReader) *Fault {
		b, failed := r.read()
		if failed != nil {
			return failed
		}
		d := codec.NewDecoder(b)
		n = decodeManifest(&d)
		if r.format < manifestFormat {
			n.guessHistory()
		} else {
			n.History = decodeHistory(&d)
		}
		if d.Failed() {
			return r.damaged()
		}
		_, failed = r.read()
		return failed
	})
	if failed != nil {
		return Manifest{}, failed
	}
	return n, nil
}

// assess sets found and fault from the note alone.
func (f *Dir) assess() {
	n := &f.found
	switch n.Stage {
	case Unused:
		return
	case InUse:
		f.fault = fault(Crashed, "the node did not leave in order")
		n.MarkDataLost()
		return
	case Saving:
		f.fault = fault(Unsaved, "the file was not completed: %s", cmp.Or(n.failure, "the node ended while it wrote"))
	case Reading:
		f.fault = fault(Interrupted, "the node ended while it read the file")
	case Saved:
		if failed, early := f.CheckAge(); !early {
			f.fault = failed
		}
	}
	if f.fault != nil {
		n.Stage = Left
		n.MarkDataLost()
	}
	if f.Age() > f.cfg.MaxAge {
		n.Needs = nil // their files are as old
	}
	n.Overridden = n.Stage == Saved && strings.EqualFold(f.cfg.Override, n.SnapshotName())
}

// CheckAge returns a fault if the file is too old now, or early: from the future. That may change when the clock is set.
func (f *Dir) CheckAge() (failed *Fault, early bool) {
	age := f.cfg.Wall().Sub(f.found.At)
	switch {
	case age > f.cfg.MaxAge:
		return fault(Expired, "the file is %v old, and the limit is %v", age.Round(time.Second), f.cfg.MaxAge), false
	case age < -maxEarly:
		return fault(Expired, "the age of the file is not known: the clock has gone back by %v", -age.Round(time.Second)), true
	}
	return nil, false
}
