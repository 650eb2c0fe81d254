//go:build long

package health_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/health"
	"github.com/peercache/peercache/internal/simnet"
	"github.com/peercache/peercache/metrics"
	"github.com/peercache/peercache/tests/tools/harness"
)

const (
	entries     = 300
	scrapeEvery = 15 * time.Second
	// spread is enough for a finding to reach all members.
	spread = 5 * time.Second
)

// site has the nodes a, b and c in virtual time, without a dashboard. It records their metrics as Prometheus would.
type site struct {
	*harness.Simulation
	dataDirs string
	hosts    map[string]*simnet.Host
	nodes    map[string]*harness.SimNode // those that run
	log      harness.NodeLog

	targets map[string]*prometheus.Registry
	scrapes []map[string]float64 // by series
	checks  []any                // for promtool
}

// incident runs a story, and then lets Prometheus evaluate the shipped rules on its metrics.
func incident(t *testing.T, story func(s *site)) {
	s := &site{
		dataDirs: t.TempDir(), hosts: make(map[string]*simnet.Host),
		nodes: make(map[string]*harness.SimNode), targets: make(map[string]*prometheus.Registry),
	}
	harness.Simulate(t, 1, harness.Gigabit(), func(simulation *harness.Simulation) {
		s.Simulation = simulation
		for _, name := range []string{"a", "b", "c"} {
			s.hosts[name] = s.Host()
		}
		story(s)
	})
	if len(s.checks) > 0 && !t.Failed() {
		s.runPromtool(t)
	}
}

func (s *site) withDataDir(c *cluster.Config) {
	c.DataDir, c.DataWait = filepath.Join(s.dataDirs, c.Name), 10*time.Second
}

// begin starts a node, and does not wait until it serves.
func (s *site) begin(name string) {
	var join []string
	for _, host := range s.hosts {
		join = append(join, host.Addr()+harness.SimPort)
	}
	s.nodes[name] = s.StartOn(s.hosts[name], name, join, harness.LogTo(&s.log))
	s.Use(s.nodes[name])
}

func (s *site) start(names ...string) {
	for _, name := range names {
		s.begin(name)
	}
	for _, name := range names {
		harness.WaitActive(s.T, s.nodes[name].Node)
		s.export(name)
	}
}

func (s *site) export(name string) {
	s.targets[name] = prometheus.NewPedanticRegistry()
	s.targets[name].MustRegister(metrics.NewCollector(s.nodes[name].Node))
}

func (s *site) exportedLevel(name string) health.Level {
	families, err := s.targets[name].Gather()
	s.must(err)
	for _, family := range families {
		for _, m := range family.GetMetric() {
			if family.GetName() == "peercache_verdict" && m.GetGauge().GetValue() == 1 {
				return health.Level(m.GetLabel()[0].GetValue())
			}
		}
	}
	return ""
}

func (s *site) startClient() *harness.SimNode {
	client := s.StartOn(s.Host(), "client", s.Addrs(), func(c *cluster.Config) { c.Client, c.Bind = true, "" })
	<-harness.Joined(client.Node)
	s.nodes["client"] = client
	s.export("client")
	return client
}

// pause freezes nodes until resume is called.
func (s *site) pause(names ...string) (resume func()) {
	nodes := s.take(names)
	for _, n := range nodes {
		n.Freeze()
	}
	return sync.OnceFunc(func() {
		for _, n := range nodes {
			n.Thaw()
			s.nodes[n.Name()] = n
			s.export(n.Name())
		}
	})
}

func (s *site) startFilled() {
	s.start("a", "b", "c")
	s.BackedUp(1)
	s.Fill(entries)
	s.pass(scrapeEvery)
	s.expect(health.Green)
}

func (s *site) take(names []string) (nodes []*harness.SimNode) {
	for _, name := range names {
		nodes = append(nodes, s.nodes[name])
		delete(s.nodes, name)
		delete(s.targets, name)
	}
	return nodes
}

func (s *site) kill(names ...string) { s.Crash(false, s.take(names)...) }

func (s *site) stop(names ...string) {
	var all sync.WaitGroup
	for _, n := range s.take(names) {
		all.Go(func() {
			s.Leave(n)
			_ = n.Close() // frees the folder
		})
	}
	all.Wait()
}

func (s *site) restartInTurn(names ...string) {
	for _, name := range names {
		s.stop(name)
		s.start(name)
		s.BackedUp(1)
	}
}

func namesOf(list []health.Condition) (names []string) {
	for _, c := range list {
		names = append(names, c.Name)
	}
	return names
}

// expect checks that all nodes have the level and these conditions, and the same first title and step, which it returns.
func (s *site) expect(level health.Level, conditions ...string) (first health.Condition) {
	s.T.Helper()
	time.Sleep(spread)
	for name, n := range s.nodes {
		v := health.Watch(n.Node).Verdict(s.T.Context())
		if v.Level != level || !slices.Equal(namesOf(v.Conditions), conditions) {
			s.T.Fatalf("want %s with %q, and %s says %+v", level, conditions, name, v)
		}
		if s.targets[name] != nil && s.exportedLevel(name) != level {
			s.T.Errorf("want %s, and the metric of %s says %s", level, name, s.exportedLevel(name))
		}
		if level == health.Green {
			continue
		}
		c := v.Conditions[0]
		if first.Name != "" && (c.Title != first.Title || c.Next != first.Next) {
			s.T.Errorf("the nodes disagree: %+v and %+v", first, c)
		}
		first = c
	}
	return first
}

func (s *site) matches(text, pattern string) {
	s.T.Helper()
	if !regexp.MustCompile(pattern).MatchString(text) {
		s.T.Errorf("%q does not match %q", text, pattern)
	}
}

// pass lets time go by while Prometheus scrapes.
func (s *site) pass(d time.Duration) {
	for range d / scrapeEvery {
		time.Sleep(scrapeEvery)
		s.scrape()
	}
}

func (s *site) scrape() {
	values := make(map[string]float64)
	for name := range s.hosts {
		target := fmt.Sprintf(`job="shop",instance=%q`, name)
		values["up{"+target+"}"] = 0
		if s.targets[name] == nil {
			continue
		}
		values["up{"+target+"}"] = 1
		families, err := s.targets[name].Gather()
		if err != nil {
			s.T.Fatal(err)
		}
		for _, family := range families {
			for _, m := range family.GetMetric() {
				labels := target
				for _, l := range m.GetLabel() {
					labels += fmt.Sprintf(",%s=%q", l.GetName(), l.GetValue())
				}
				values[family.GetName()+"{"+labels+"}"] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
			}
		}
	}
	s.scrapes = append(s.scrapes, values)
}

// alerts waits until alerts can fire. These and no others must have fired since the start, such as "warning NodeMissing".
func (s *site) alerts(want ...string) {
	s.pass(time.Minute + scrapeEvery)
	samples := []any{}
	for _, alert := range want {
		severity, name, _ := strings.Cut(alert, " ")
		samples = append(samples, map[string]any{"labels": fmt.Sprintf(`{alertname="Peercache%s",severity=%q}`, name, severity), "value": 1})
	}
	s.checks = append(s.checks, map[string]any{
		"expr":      `max by (alertname, severity) (max_over_time(ALERTS{alertstate="firing"}[1h]))`,
		"eval_time": (time.Duration(len(s.scrapes)-1) * scrapeEvery).String(), "exp_samples": samples,
	})
}

func (s *site) runPromtool(t *testing.T) {
	tool, err := exec.LookPath("promtool")
	if err != nil {
		t.Skip("there is no promtool: Debian has it in the package prometheus")
	}
	all := make(map[string]float64)
	for _, scrape := range s.scrapes {
		maps.Copy(all, scrape)
	}
	var input []any
	for series := range all {
		values := slices.Repeat([]string{"stale"}, len(s.scrapes))
		for i, scrape := range s.scrapes {
			if value, ok := scrape[series]; ok {
				values[i] = strconv.FormatFloat(value, 'f', -1, 64)
			}
		}
		input = append(input, map[string]string{"series": series, "values": strings.Join(values, " ")})
	}
	rules, err := filepath.Abs("../metrics/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	test, err := json.Marshal(map[string]any{ // JSON is YAML
		"rule_files": []string{rules}, "evaluation_interval": scrapeEvery.String(),
		"tests": []any{map[string]any{"interval": scrapeEvery.String(), "input_series": input, "promql_expr_test": s.checks}},
	})
	file := filepath.Join(s.dataDirs, "incident.yaml")
	if err := errors.Join(err, os.WriteFile(file, test, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(tool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

func (s *site) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}
