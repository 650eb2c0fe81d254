package datadir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strings"
)

// step runs one disk operation, unless the directory is closed or Config.Disk fails it. As for all functions of this
// file, the caller holds f.mu.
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

// sync makes the creations, renames and removals of files in the directory durable.
func (f *Dir) sync() error {
	return f.step("sync", func() error { return syncDir(f.cfg.Path) })
}

// stepper wraps a file's Read or Write, so that each call goes through Dir.step.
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

// writeFile creates a file, writes the frames that content produces, and syncs it. It replaces a file of that name.
func (f *Dir) writeFile(name string, content func(*frameWriter) error) error {
	// Remove an existing file first, so that the new one gets mode 0600 and no symbolic link is followed.
	if err := f.remove(name); err != nil {
		return err
	}
	file, err := os.OpenFile(f.path(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	return f.fill(file, name, content)
}

// overwriteFile is like writeFile, but truncates an existing file instead of replacing it. A nil content leaves it empty.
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

// readFile opens the file called name and passes its frames to content. written is the name that the file was created
// with, on which its encryption key depends.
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
