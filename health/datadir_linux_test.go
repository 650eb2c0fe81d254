//go:build long

package health_test

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/peercache/peercache/health"
)

// The folders are on a small file system of their own. After the advice is followed, a stop of all loses nothing.
func TestFullAndReadOnlyDisk(t *testing.T) {
	disk := t.TempDir()
	if err := syscall.Mount("tmpfs", disk, "tmpfs", 0, "size=4m"); err != nil {
		t.Skipf("needs the right to mount a tmpfs: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(disk, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	incident(t, func(s *site) {
		s.dataDirs, s.Change = disk, s.withDataDir
		s.startFilled()
		filler := filepath.Join(disk, "filler")
		if err := os.WriteFile(filler, make([]byte, 4<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			s.T.Fatalf("the disk is not full: %v", err)
		}
		s.pass(2 * scrapeEvery)
		s.matches(s.expect(health.Amber, "folder_unwritable").Evidence, "0 MiB free")
		s.alerts("warning FolderUnwritable")
		s.must(os.Remove(filler))

		// The nodes' open lock files forbid a remount, so a read-only view covers the disk.
		s.must(syscall.Mount(disk, disk, "", syscall.MS_BIND, ""))
		func() {
			defer func() { s.must(syscall.Unmount(disk, syscall.MNT_DETACH)) }()
			s.must(syscall.Mount("", disk, "", syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
			s.pass(2 * scrapeEvery)
			s.matches(s.expect(health.Amber, "folder_unwritable").Evidence, "read-only file system")
		}()
		s.pass(2 * scrapeEvery)
		s.expect(health.Green)
		s.stop("a", "b", "c")
		s.start("a", "b", "c")
		s.allAreBack()
	})
}
