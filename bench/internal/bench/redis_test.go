package bench

import (
	"strings"
	"testing"
)

func TestParseRates(t *testing.T) {
	const out = `"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"
"SET","50000.50","0.6","0.1","0.500","1.0","2.000","3.0"
"GET","80000.00","0.3","0.1","0.250","0.7","1.000","2.0"
`
	rates, err := parseRates([]byte(out))
	if err != nil || rates["SET"] != (redisRate{50000.5, 500, 2000}) || rates["GET"] != (redisRate{80000, 250, 1000}) {
		t.Errorf("got %v, %v", rates, err)
	}
	for name, wrong := range map[string]string{
		"nothing":      "",
		"no GET":       out[:strings.Index(out, `"GET"`)],
		"no number":    strings.Replace(out, "80000.00", "many", 1),
		"no such head": strings.Replace(out, "rps", "rate", 1),
	} {
		if rates, err := parseRates([]byte(wrong)); err == nil {
			t.Errorf("%s: got %v", name, rates)
		}
	}
}

// The median of the ratios, 2, is not the ratio of the medians, 1.5.
func TestRedisRatioIsWithinARound(t *testing.T) {
	with := func(rates ...float64) *redisEntrant {
		e := &redisEntrant{rates: make(map[string][]redisRate)}
		for _, r := range rates {
			e.rates["GET"] = append(e.rates["GET"], redisRate{perSecond: r})
		}
		return e
	}
	if row := with(20, 30, 80).rowOf("GET", with(10, 20, 40)); row.Ratio != 2 || row.Ops != 30 || row.Rounds != 3 {
		t.Errorf("%+v", row)
	}
}
