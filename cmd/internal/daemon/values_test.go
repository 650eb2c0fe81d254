//go:build long

package daemon

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/internal/config/settings"
)

// A setting as people write it means the same as its plain form.
func TestSettingsAsPeopleWriteThem(t *testing.T) {
	for _, c := range []struct {
		variable, plain string
		forms           []string
	}{
		{"MEMORY", "536870912", []string{"512Mi", "512m", "512M", "512 MiB", "0.5Gi", ".5g", "524288Ki", "536_870_912", "5.36870912e+08"}},
		{"MEMORY", "1073741824", []string{"1Gi", "1g", "1G", "1GIB"}},
		{"MEMORY", "", []string{""}},
		{"SAMPLER", "on", []string{"ON", "On", "true", "TRUE", "yes", "1", "enabled"}},
		{"SAMPLER", "off", []string{"OFF", "False", "no", "0"}},
		{"LOG_FORMAT", "json", []string{"JSON", "Json"}},
		{"LOG_FORMAT", "text", []string{"TEXT", "logfmt"}},
		{"LOG_LEVEL", "warn", []string{"WARN", "Warning"}},
		{"BACKUPS", "0", []string{"none", "off"}},
		{"ZONE", "west", []string{",west", "west,machine", " , west"}},
		{"FENCE", "2", []string{"2"}},
		{"NEAR_TTL", "0", []string{"off", "None"}},
		{"LEAVE_TIMEOUT", "90s", []string{"90S", "90 s", "90 seconds", "1.5min", "1m 30s"}},
		{"BIND", "[::1]:1", []string{"[::1]:1"}},
		{"HTTP", "localhost:80", []string{"http://localhost:80/"}},
		{"ADVERTISE", "10.0.0.1", []string{"10.0.0.1"}},
		{"SECRET_FILE", "a b", []string{"a b"}},
		{"JOIN", "a,[::1]:2", []string{" a , [::1]:2 ,,", "a\r\n[::1]:2", "a;[::1]:2", `"a","[::1]:2"`, `["a", "[::1]:2"]`}},
	} {
		name := settings.Prefix + c.variable
		want, err := DemoNode.parseConfig(nil, variables(name, c.plain))
		if err != nil {
			t.Fatal(err)
		}
		for _, form := range c.forms {
			for _, v := range []string{form, " " + form + "\r", "\uFEFF" + form + "\n", "'" + form + "'", `"` + form + "\"\r"} {
				if got, err := DemoNode.parseConfig(nil, variables(name, v)); err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("%s=%q: %+v, error %v", name, v, got, err)
				}
			}
		}
	}
}

// A name that other nodes may have stays as it is. Only what no node accepts is removed.
func TestNamesStayTheSame(t *testing.T) {
	for given, want := range map[string]string{"shop\r": "shop", "\uFEFFshop": "shop", `"shop"`: `"shop"`, "shop ": "shop ", `""`: `""`} {
		if c, err := DemoNode.parseConfig([]string{"-name", " n1\r"}, variables("PEERCACHE_CLUSTER", given)); err != nil || c.Cluster != want || c.Name != "n1" {
			t.Errorf("%q: cluster %q, name %q, error %v", given, c.Cluster, c.Name, err)
		}
	}
}

func TestDoubtfulSettingsNameTheCause(t *testing.T) {
	for args, want := range map[string]string{
		"-memory 1,5G":            "a comma may mean",
		"-memory 512X":            "the unit is unknown",
		"-memory 50%":             "like 256MiB",
		"-near-ttl 5":             "has no unit: want a duration from 0s to 30s",
		"-near-ttl 1m30":          "has no unit",
		"-leave-timeout 1M":       "minutes or months",
		"-leave-timeout 1d":       "to 1h0m0s",
		"-leave-timeout off":      "from 1ms",
		"-leave-timeout 9999999w": "over 292 years",
		"-fence true":             "want a number from 0",
		"-sampler maybe":          "on or off",
		"-memroy 1g":              "not defined: -memroy",
	} {
		if _, err := DemoNode.parseConfig(strings.Fields(args), variables()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", args, err, want)
		}
	}
}

func TestTTLAsPeopleWriteIt(t *testing.T) {
	n := startTestNode(t, "n1")
	for query, want := range map[string]time.Duration{"ttl=7d": 168 * time.Hour, "TTL=2h": 2 * time.Hour, "ttl=90+min": 90 * time.Minute} {
		n.want(204, "PUT", "/v1/caches/c/k?"+query, "v")
		if left := n.node.Where("c", "k").Held.Expires; left > want.Seconds() || left < want.Seconds()-600 {
			t.Errorf("%s: %v s are left", query, left)
		}
	}
	n.wantProblem(400, "bad_request", "has no unit", "PUT", "/v1/caches/c/k?ttl=3600", "v")
	n.wantProblem(400, "bad_request", "more than once", "PUT", "/v1/caches/c/k?ttl=1s&Ttl=2s", "v")
}
