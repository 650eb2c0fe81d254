package membership

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/internal/wire"
	"github.com/peercache/peercache/tests/tools/harness"
)

// auditService counts a member's keys by slot, for a node that may lack copies.
const auditService = "\x00slot keys"

type onLogLine func(line string)

func (f onLogLine) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

// The members ask a joiner as soon as it is in their table, which is before its Start returns.
func TestJoinerAnswersAudits(t *testing.T) { harness.Virtual(t, testJoinerAnswersAudits) }

func testJoinerAnswersAudits(t *harness.Bubble) {
	first := harness.StartNode(t, "first", nil, nil)
	var err error
	ask := onLogLine(func(line string) {
		if strings.Contains(line, "cluster: serving") {
			const ofAnotherTable = "\x00\x00\x00\x00"
			_, err = first.Ask(t.Context(), "joiner", auditService, ofAnotherTable)
		}
	})
	harness.StartNode(t, "joiner", []*cluster.Node{first}, func(c *cluster.Config) { c.Logger = slog.New(slog.NewTextHandler(ask, nil)) })
	if err == nil || !strings.Contains(err.Error(), "copies cannot be compared") {
		t.Errorf("got %v, want the service's own refusal", err)
	}
}

// A member before protocol 5.4 cannot count. A later one may refuse while it joins, so it is asked again.
func TestAuditGoesByTheVersion(t *testing.T) {
	for minor, canCount := range map[uint8]bool{3: false, 4: true} {
		t.Run(fmt.Sprint("5.", minor), func(t *testing.T) {
			harness.Virtual(t, func(t *harness.Bubble) {
				if asked := auditsAt(t, minor); canCount && asked < 2 || !canCount && asked > 0 {
					t.Errorf("the member was asked %d times", asked)
				}
			})
		})
	}
}

// auditsAt returns how often a full node asks a member of that version, which refuses each time.
func auditsAt(t *harness.Bubble, minor uint8) int64 {
	holder := harness.StartNode(t, "holder", nil, func(c *cluster.Config) { harness.Env(c).Speaks = wire.Version{Major: 5, Minor: minor} })
	var asked atomic.Int64
	holder.Handle(auditService, func(context.Context, string) ([]byte, error) {
		asked.Add(1)
		return nil, errors.New("cluster: holder has no service")
	})
	pages := harness.OpenBytes(t, holder, "pages")
	for i := range 400 {
		if err := pages.Set(t.Context(), fmt.Sprint(i), make([]byte, 20<<10)); err != nil {
			t.Fatal(err)
		}
	}
	harness.StartNode(t, "full", []*cluster.Node{holder}, func(c *cluster.Config) { c.Memory = 5 << 20 })
	time.Sleep(10 * time.Second)
	return asked.Load()
}
