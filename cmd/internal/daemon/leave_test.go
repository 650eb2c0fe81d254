//go:build long

package daemon

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
)

func TestOnlyInterruptCutsALeaveShort(t *testing.T) {
	for _, c := range []struct {
		signals []os.Signal
		halts   bool
	}{
		{[]os.Signal{os.Interrupt}, false},
		{[]os.Signal{syscall.SIGTERM, syscall.SIGTERM, syscall.SIGTERM}, false},
		{[]os.Signal{os.Interrupt, syscall.SIGTERM}, false},
		{[]os.Signal{os.Interrupt, os.Interrupt}, true},
		{[]os.Signal{syscall.SIGTERM, syscall.SIGTERM, os.Interrupt}, true},
	} {
		harness.InBubble(t, func(t *testing.T) {
			signals := make(chan os.Signal)
			stop, halt, end := untilSignals(signals)
			defer end()
			for _, s := range c.signals {
				signals <- s
			}
			synctest.Wait()
			if halted := halt.Err() != nil; stop.Err() == nil || halted != c.halts {
				t.Errorf("%v: stop has %v, and halt has %v", c.signals, stop.Err(), halt.Err())
			}
		})
	}
}

// The leave takes five minutes here, and -leave-timeout is 10 s.
func TestOnlyASaveOutlastsTheLeaveTimeout(t *testing.T) {
	errDiskFull := errors.New("the disk is full")
	for name, c := range map[string]struct {
		dataDir      string
		haltAfter    time.Duration
		result, want error
		takes        time.Duration
	}{
		"saved":     {"data", time.Hour, nil, nil, 5 * time.Minute},
		"not saved": {"data", time.Hour, errDiskFull, errDiskFull, 5 * time.Minute},
		"Ctrl-C":    {"data", time.Minute, nil, context.DeadlineExceeded, time.Minute},
		"no folder": {"", time.Hour, nil, context.DeadlineExceeded, 10 * time.Second},
	} {
		harness.InBubble(t, func(t *testing.T) {
			halt, cancel := context.WithTimeout(t.Context(), c.haltAfter)
			defer cancel()
			cfg := config{leaveTimeout: 10 * time.Second}
			cfg.DataDir = c.dataDir
			p := process{log: slog.New(slog.DiscardHandler)}
			begin, over := time.Now(), time.After(5*time.Minute)
			err := p.leaveAndSave(halt, cfg, func(ctx context.Context) error {
				select {
				case <-over:
					return c.result
				case <-ctx.Done():
					return ctx.Err()
				}
			})
			if took := time.Since(begin); !errors.Is(err, c.want) || took != c.takes {
				t.Errorf("%s: error %v after %v, want %v after %v", name, err, took, c.want, c.takes)
			}
		})
	}
}

func TestRunSavesDespiteTimeoutAndSecondSIGTERM(t *testing.T) {
	args := []string{"-name", "n1", "-data-dir", t.TempDir(), "-leave-timeout", "1ms"}
	const keys = 16
	value := strings.Repeat("v", 512<<10)
	p := startRun(t, args...)
	for i := range keys {
		p.put(fmt.Sprint("/v1/caches/c/", i), value)
	}
	p.signals <- syscall.SIGTERM
	p.signals <- syscall.SIGTERM
	p.ends(exitOK)

	p = startRun(t, args...)
	for i := range keys {
		if status, got := p.get(fmt.Sprint("/v1/caches/c/", i)); status != http.StatusOK || got != value {
			t.Errorf("key %d: status %d, %d bytes", i, status, len(got))
		}
	}
	p.signals <- syscall.SIGTERM
	p.ends(exitOK)
}

// The other node goes on without the file, so the save does not make up for the handover.
func TestSaveAfterAFailedHandoverIsExplained(t *testing.T) {
	n1 := startRun(t, "-name", "n1", "-data-dir", t.TempDir())
	n2 := startRun(t, "-name", "n2", "-data-dir", t.TempDir(), "-join", n1.gossip, "-leave-timeout", "1ms")
	n2.put("/v1/caches/c/k", "v")
	n2.signals <- syscall.SIGTERM
	n2.ends(exitFailed)
	before, failure, _ := strings.Cut(n2.log.String(), "the leave failed")
	saved := strings.Contains(before, "entries are saved") // unless n1 has taken them all during the goodbye
	if !strings.Contains(failure, "raise -leave-timeout") || strings.Contains(failure, "the snapshot is saved, but") != saved {
		t.Errorf("the log is:\n%s", n2.log.String())
	}
	n1.signals <- syscall.SIGTERM
	n1.ends(exitOK)
}
