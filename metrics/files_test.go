package metrics

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// described has the names of all metrics, and of their labels.
func described() (names, labels map[string]bool) {
	names = make(map[string]bool)
	labels = map[string]bool{"job": true, "instance": true, "le": true} // from Prometheus
	descs := make(chan *prometheus.Desc, 1000)
	new(Collector).Describe(descs)
	new(waitingCollector).Describe(descs)
	close(descs)
	for d := range descs {
		names[nameOf(d)] = true
		for _, label := range labelNames(d) {
			labels[label] = true
		}
	}
	return names, labels
}

func labelNames(d *prometheus.Desc) []string {
	return word.FindAllString(strings.Join(ofDesc.FindStringSubmatch(d.String())[1:], " "), -1)
}

var (
	word         = regexp.MustCompile(`[a-z_]+`)
	metricName   = regexp.MustCompile(`peercache_[a-z_]+`)
	ofHistograms = regexp.MustCompile(`_(bucket|count|sum)$`)
	// ofDesc matches the label with a fixed value, if there is one, and all others.
	ofDesc = regexp.MustCompile(`constLabels: \{([a-z_]*).*variableLabels: \{(.*)\}`)
	// usesLabels matches where a query chooses series by a label, or adds them up by labels.
	usesLabels = regexp.MustCompile(`[a-z_]+=|\bby \([^)]*\)`)
)

// The dashboard, the alerts and the docs name no metric that does not exist.
func TestFilesNameRealMetrics(t *testing.T) {
	known, _ := described()
	for _, name := range []string{"collection_fill_ratio", "connections_closed_total", "pattern_unmatched", "deleted_rewritten_total"} {
		known["peercache_redis_"+name] = true // of package redismetrics
	}
	for _, name := range []string{"oldest_record_seconds", "since_success_seconds", "warning"} {
		known["peercache_outbox_"+name] = true // of package outboxmetrics
	}
	for _, file := range []string{"dashboard.json", "alerts.yaml", "alerts_test.yaml", "../docs/operations.md", "../docs/troubleshooting.md"} {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range metricName.FindAllString(string(b), -1) {
			if base := ofHistograms.ReplaceAllString(name, ""); !known[base] {
				t.Errorf("%s has %s, which is no metric", file, name)
			}
		}
	}
}

// The dashboard uses no label that does not exist. Such a panel would be empty.
func TestDashboardNamesRealLabels(t *testing.T) {
	_, known := described()
	for _, q := range queries(t) {
		for _, use := range usesLabels.FindAllString(q, -1) {
			for _, label := range word.FindAllString(strings.TrimPrefix(use, "by "), -1) {
				if !known[label] {
					t.Errorf("there is no label %q: %s", label, q)
				}
			}
		}
	}
}

// queries returns all queries of the dashboard, and checks that each panel says what it shows.
func queries(t *testing.T) (list []string) {
	t.Helper()
	b, err := os.ReadFile("dashboard.json")
	if err != nil {
		t.Fatal(err)
	}
	var dashboard struct {
		Inputs []struct{ Name string } `json:"__inputs"`
		Panels []struct {
			Type, Title, Description string
			Datasource               struct{ UID string }
			Targets                  []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(b, &dashboard); err != nil {
		t.Fatal(err)
	}
	if in := dashboard.Inputs; len(in) != 1 || in[0].Name != "DS_PROMETHEUS" {
		t.Errorf("the inputs are %v", in)
	}
	for _, p := range dashboard.Panels {
		if p.Type == "row" {
			continue
		}
		if p.Description == "" || p.Datasource.UID != "${DS_PROMETHEUS}" || len(p.Targets) == 0 {
			t.Errorf("the panel %q lacks something", p.Title)
		}
		for _, q := range p.Targets {
			list = append(list, q.Expr)
		}
	}
	return list
}

// Each alert says what to do. One that is not made from a condition has a test for promtool.
func TestAlertsSayWhatToDo(t *testing.T) {
	b, err := os.ReadFile("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tests, err := os.ReadFile("alerts_test.yaml")
	if err != nil {
		t.Fatal(err)
	}
	alerts := strings.Split(string(b), "- alert: ")[1:]
	for _, a := range alerts {
		name, rest, _ := strings.Cut(a, "\n")
		for _, part := range []string{"expr:", "severity:", "summary:", "description:"} {
			if !strings.Contains(rest, part) {
				t.Errorf("%s has no %s", name, strings.TrimSuffix(part, ":"))
			}
		}
		if !strings.Contains(rest, "peercache_condition") && !strings.Contains(string(tests), fmt.Sprintf("{alertname=%q", name)) {
			t.Errorf("%s has no test in alerts_test.yaml", name)
		}
	}
	if len(alerts) == 0 {
		t.Error("there are no alerts")
	}
}

// Users route and silence alerts by name.
func TestReleasedAlertsRemain(t *testing.T) {
	b, err := os.ReadFile("alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const released = `NotReady MembersDisagree EntriesWithoutBackup NodesDown EntriesLost ProtectedCacheEvicts CopiesMissing
		RestoreFailed FilesMissing WaitsAtStart ManyRefusalsInDoubt DeletesUnconfirmed CallsFail PeerUnreachable
		PeerSlow LoadsFail RefusalsInDoubt ValuesNotStored ValuesNotDecoded ValuesMismatched TagsForgotten
		CollectionGrows ClientDoesNotRead PatternUnmatched DeletedKeyRewritten WritesWait TooManyCaches
		MalformedMessages`
	for name := range strings.FieldsSeq(released) {
		if !strings.Contains(string(b), "- alert: Peercache"+name+"\n") {
			t.Errorf("Peercache%s is gone", name)
		}
	}
}
