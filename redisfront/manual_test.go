package redisfront

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/timing"
)

// A client that gives up before a write's own timeout sends the write again, and an INCR counts twice.
func TestManualGivesEachFrameworkATimeout(t *testing.T) {
	const advised = 10 * time.Second
	if timing.LeastWriteTimeout >= advised {
		t.Errorf("a write may take %v, and the manual advises %v", timing.LeastWriteTimeout, advised)
	}
	manual, err := os.ReadFile("../docs/redis.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(manual), "\n## Frameworks")
	section, _, _ = strings.Cut(section, "\n## ")
	lastCell := regexp.MustCompile(`(?m)^\|.*\| (.*) \|\r?$`)
	timeout := regexp.MustCompile(`(?i)timeout.*\b10|^(its timeout|---|none by default|the same|that of [\w ]+)$`)
	rows := lastCell.FindAllStringSubmatch(section, -1)
	for _, row := range rows {
		if !timeout.MatchString(row[1]) {
			t.Errorf("no timeout in %s", row[0])
		}
	}
	if len(rows) < 20 {
		t.Errorf("the manual has %d rows of frameworks", len(rows))
	}
}
