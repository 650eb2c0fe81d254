package bench

import (
	"strings"
	"testing"
	"time"
)

func TestParseRate(t *testing.T) {
	const out = `"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"
"SET","50000.50","0.6","0.1","0.500","1.0","2.000","3.0"
`
	if rate, err := parseRate([]byte(out), "SET"); err != nil || rate != (redisRate{50000.5, 500, 2000}) {
		t.Errorf("got %v, %v", rate, err)
	}
	for name, wrong := range map[string]string{
		"nothing":         "",
		"another command": strings.Replace(out, "SET", "GET", 1),
		"no number":       strings.Replace(out, "50000.50", "many", 1),
		"no such head":    strings.Replace(out, "rps", "rate", 1),
	} {
		if rate, err := parseRate([]byte(wrong), "SET"); err == nil {
			t.Errorf("%s: got %v", name, rate)
		}
	}
}

// The median of the ratios, 2, is not the ratio of the medians, 1.5.
func TestRedisRatioIsWithinARound(t *testing.T) {
	with := func(cpu time.Duration, rates ...float64) *redisEntrant {
		e := &redisEntrant{commands: 1000, cpu: cpu}
		for _, r := range rates {
			e.rates = append(e.rates, redisRate{perSecond: r})
		}
		return e
	}
	row := with(4*time.Second, 20, 30, 80).rowBeside(with(time.Second, 10, 20, 40))
	if row.Ratio != 2 || row.Ops != 30 || row.Rounds != 3 || row.Figures["ops_per_cpu_s_ratio"] != 0.25 {
		t.Errorf("%+v", row)
	}
}
