package bench

import (
	"strings"
	"testing"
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
