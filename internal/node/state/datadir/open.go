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

// maxEarly is how far the wall clock may have gone back since a snapshot was saved, before the snapshot is refused.
const maxEarly = time.Minute

var errInUse = errors.New("another node uses this directory")

// Open creates the data directory if needed, locks it, and reads its manifest. It changes nothing that an earlier run left.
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
		// Store the new DirID now, because other nodes may record it in their manifests before this node has served.
		err = f.writeManifest(f.manifest)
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

// NewManifest returns the manifest of a new data directory, with a random DirID. A directory that turns out to be a copy
// of another node's gets a new manifest too.
func NewManifest(name string) Manifest {
	return Manifest{Name: name, DirID: random(), History: History{From: 1}}
}

// checkFiles returns an error if the node lacks permission to read its files, or if another program's file has one of
// their names. Treating either as damage would destroy the file.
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

// isDamaged reports whether the file name, which lacks the magic prefix, is a node's damaged file and not another
// program's. The manifest is the evidence for the snapshot, and the snapshot for the manifest.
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

// beginsLikeOurs reports whether a file begins with the magic prefix, or is truncated or zeroed as after a power loss.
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

// assess sets f.fault and updates f.found according to the manifest's stage and age. It does not read the snapshot.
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
		n.Needs = nil // the needed nodes' snapshots have expired too, so there is no point in waiting for them
	}
	n.Overridden = n.Stage == Saved && strings.EqualFold(f.cfg.Override, n.SnapshotName())
}

// CheckAge returns a fault if the snapshot is too old, or is dated in the future. In the second case early is true, and
// the fault may go away once the wall clock is set.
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
