package proc

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
)

// ProfilesVar names the environment variable with the folder that each child
// writes a CPU profile into. Without it there are none.
const ProfilesVar = "PEERCACHE_BENCH_PROFILES"

// profileFile is nil without a profile. It is set before the first question.
var profileFile *os.File

// RestartProfile drops what this child's profile has so far, such as the filling of a cache.
func RestartProfile() error {
	if profileFile == nil {
		return nil
	}
	pprof.StopCPUProfile()
	if err := profileFile.Truncate(0); err != nil {
		return fmt.Errorf("proc: %w", err)
	}
	if _, err := profileFile.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("proc: %w", err)
	}
	return pprof.StartCPUProfile(profileFile)
}

// profile starts this child's profile and returns what ends it.
func profile(dir, name string) (func(), error) {
	if dir == "" {
		return func() {}, nil
	}
	name = strings.Map(func(r rune) rune {
		if r == '/' || r <= ' ' {
			return '-'
		}
		return r
	}, name)
	f, err := os.Create(filepath.Join(dir, fmt.Sprintf("%s-%d.prof", name, os.Getpid())))
	if err != nil {
		return nil, fmt.Errorf("proc: %w", err)
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("proc: %w", err)
	}
	profileFile = f
	return func() {
		pprof.StopCPUProfile()
		_ = f.Close()
	}, nil
}
