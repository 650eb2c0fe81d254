package frameworks

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-chi/httprate"
	"github.com/go-co-op/gocron/v2"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/clustertest"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/tests/tools/harness"
)

func TestRateLimit(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		nodes := s.Cluster(3)
		var replicas []http.Handler
		for _, n := range nodes {
			limit, err := perMinute(n.Node, "pages", 5, httprate.KeyByEndpoint)
			must(s.T, err)
			replicas = append(replicas, limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})))
		}
		s.BackedUp(1)
		wantPassed := func(phase string, replicas []http.Handler, atMost int) {
			for client := range 10 {
				passed := 0
				for i := range 18 {
					w := httptest.NewRecorder()
					replicas[i%len(replicas)].ServeHTTP(w, httptest.NewRequest("GET", "/"+phase+strconv.Itoa(client), nil))
					if w.Code == http.StatusOK {
						passed++
					}
				}
				if passed < 5 || passed > atMost {
					t.Errorf("%s: %d requests have passed, want 5 to %d", phase, passed, atMost)
				}
			}
		}
		wantPassed("before", replicas, 5)
		nodes[2].Freeze()
		defer nodes[2].Thaw()
		begin := time.Now()
		wantPassed("hang", replicas[:2], 10)
		if took := time.Since(begin); took > time.Second {
			t.Errorf("180 requests have taken %v", took)
		}
		time.Sleep(8 * time.Second)
		wantPassed("after", replicas[:2], 5)
	})
}

func TestRateLimitsCountApart(t *testing.T) {
	node := clustertest.Start(t, 1)[0]
	request := func(name string, limit int) int {
		limited, err := perMinute(node, name, limit, httprate.KeyByEndpoint)
		must(t, err)
		w := httptest.NewRecorder()
		limited(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
		return w.Code
	}
	for range 6 {
		request("pages", 100)
	}
	if login, page := request("logins", 3), request("pages", 3); login != http.StatusOK || page != http.StatusTooManyRequests {
		t.Errorf("after six page views, a login gets %d, and a page with a limit of three %d", login, page)
	}
}

// The timers of the three schedulers fire 0, 1 and 2 s after the minute. At the second tick the last replica hangs.
func TestJobRunsOnce(t *testing.T) {
	harness.Simulate(t, 1, simnet.LAN(), func(s *harness.Simulation) {
		s.Change = func(c *cluster.Config) { c.RequestTimeout = 0 } // as in production
		nodes := s.Cluster(3)
		s.BackedUp(1)
		time.Sleep(5 * time.Second)
		var runs [10]atomic.Int64
		for i, n := range nodes {
			scheduler, err := newScheduler(n.Node)
			must(s.T, err)
			for job := range runs {
				task := gocron.NewTask(func() { runs[job].Add(1) })
				_, err := scheduler.NewJob(gocron.CronJob(strconv.Itoa(i)+" * * * * *", true), task, gocron.WithName(strconv.Itoa(job)))
				must(s.T, err)
			}
			scheduler.Start()
			defer scheduler.Shutdown()
		}
		for tick := range int64(3) {
			time.Sleep(time.Until(time.Now().Truncate(time.Minute).Add(time.Minute - time.Millisecond)))
			if tick == 1 {
				nodes[2].Freeze()
				time.AfterFunc(8*time.Second, nodes[2].Thaw)
			}
			time.Sleep(15 * time.Second)
			for job := range runs {
				if got := runs[job].Load(); got != tick+1 {
					t.Errorf("after %d ticks, job %d has run %d times", tick+1, job, got)
				}
			}
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
