package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/lock"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestLineOfTheJobs(t *testing.T) {
	harness.Virtual(t, func(t *harness.Bubble) {
		nodes, all := start(t, 2, Options{})
		locker, err := lock.New(nodes[0], lock.Options{Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		succeedsOnce := func(_ context.Context, start time.Time) error {
			if start.After(began) {
				return errors.New("the mail server is down")
			}
			return nil
		}
		err = errors.Join(locker.Every(t.Context(), "report", 10*time.Second, succeedsOnce),
			locker.Schedule(t.Context(), "invoices", lock.Daily{Hour: 3}, succeedsOnce))
		if err != nil {
			t.Fatal(err)
		}
		await(t, all[0], "a success", func(s *state) bool { return s.Jobs.Level == "good" && strings.Contains(s.String(), "0 s ago") })

		time.Sleep(time.Until(began.Add(30500 * time.Millisecond)))
		want := regexp.MustCompile(`(?s)schedule 2 jobs.*\nreport +30 s ago +has failed.*\ninvoices +none recorded *\n`)
		for _, d := range all { // also on the node without jobs
			if s := expectTrouble(t, d, "Trouble with the job report", "has failed"); s.Jobs.Level != "warn" || !want.MatchString(s.String()) {
				t.Errorf("the line of the jobs is %+v in\n%s", s.Jobs, s)
			}
		}
	})
}
