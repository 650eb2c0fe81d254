package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
)

// step does one thing on the disk. Like all functions of this file, it is called with the folder's lock held.
func (f *Dir) step(name string, do func() error) error {
	if f.lock == nil {
		return fs.ErrClosed
	}
	if f.cfg.Disk != nil {
		if err := f.cfg.Disk(name); err != nil {
			return err
		}
	}
	return do()
}

func (f *Dir) remove(name string) error {
	return f.step("remove "+name, func() error {
		if err := os.Remove(f.path(name)); !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		return nil
	})
}

// sync makes the names in the folder durable.
func (f *Dir) sync() error {
	return f.step("sync", func() error { return syncDir(f.cfg.Path) })
}

// stepper makes a step of each read or write of a file.
type stepper struct {
	f    *Dir
	name string
	do   func([]byte) (int, error)
}

func (s stepper) Write(b []byte) (int, error) { return s.Read(b) }

func (s stepper) Read(b []byte) (n int, err error) {
	err = s.f.step(s.name, func() (err error) {
		n, err = s.do(b)
		return err
	})
	return n, err
}

// writeFile makes a new file with the frames of content, durably.
func (f *Dir) writeFile(name string, content func(*frameWriter) error) error {
	if err := f.remove(name); err != nil { // so that it has this mode, and is no link
		return err
	}
	file, err := os.OpenFile(f.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return f.fill(file, name, content)
}

// overwriteFile is like writeFile, but keeps the file if there is one. Without content it leaves the file empty.
func (f *Dir) overwriteFile(name string, content func(*frameWriter) error) error {
	var file *os.File
	err := f.step("truncate "+name, func() (err error) {
		file, err = os.OpenFile(f.path(name), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		return err
	})
	if err != nil {
		return err
	}
	if content == nil {
		return errors.Join(f.step("sync "+name, file.Sync), file.Close())
	}
	return f.fill(file, name, content)
}

// fill writes the frames of content into an empty file, syncs it and closes it.
func (f *Dir) fill(file *os.File, name string, content func(*frameWriter) error) error {
	w, err := newFrameWriter(stepper{f, "write " + name, file.Write}, strings.TrimSuffix(name, ".new"), *f.keys.Load())
	if err == nil {
		err = content(w)
	}
	if err == nil {
		err = w.write(nil)
	}
	if err == nil {
		err = f.step("sync "+name, file.Sync)
	}
	return errors.Join(err, file.Close())
}

// readFile reads a file that had the name written when it was made.
func (f *Dir) readFile(name, written string, keys Keys, content func(*frameReader) *Fault) *Fault {
	file, err := os.Open(f.path(name))
	if err != nil {
		return unreadable(name, err)
	}
	defer file.Close()
	r, failed := newFrameReader(stepper{f, "read " + name, file.Read}, written, keys)
	if failed != nil {
		return failed
	}
	if failed := content(r); failed != nil {
		return failed
	}
	if _, err := file.Read(make([]byte, 1)); err != io.EOF {
		return r.damaged()
	}
	return nil
}
