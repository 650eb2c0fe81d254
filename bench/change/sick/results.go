package main

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"
)

// outcome sums up one round of a trial. Its times are in milliseconds.
type outcome struct {
	rate, writeTime, failed         float64
	longestEarlyQuery, longestQuery float64
}

func outcomeOf(t trial, calls callLog) (o outcome) {
	from, until := t.window()
	var times []float64
	for _, w := range calls.Writes {
		if end := w.Begun + w.Took; !w.Failed && end >= from && end < until {
			o.rate += 1 / (until - from).Seconds()
		}
		if w.Begun >= from {
			times = append(times, milliseconds(w.Took))
		}
		if w.Begun >= from && w.Failed {
			o.failed++
		}
	}
	o.writeTime = median(times)
	for _, q := range calls.Queries {
		if q.Failed && q.Begun >= from {
			o.failed++
		}
		o.longestQuery = max(o.longestQuery, milliseconds(q.Took))
		if q.Begun < beforeFailover {
			o.longestEarlyQuery = max(o.longestEarlyQuery, milliseconds(q.Took))
		}
	}
	return o
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func median(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

type results map[trial][]outcome

// of returns the median of each figure of a trial.
func (r results) of(t trial) outcome {
	over := func(figure func(outcome) float64) float64 {
		var list []float64
		for _, o := range r[t] {
			list = append(list, figure(o))
		}
		return median(list)
	}
	return outcome{
		rate:              over(func(o outcome) float64 { return o.rate }),
		writeTime:         over(func(o outcome) float64 { return o.writeTime }),
		failed:            over(func(o outcome) float64 { return o.failed }),
		longestEarlyQuery: over(func(o outcome) float64 { return o.longestEarlyQuery }),
		longestQuery:      over(func(o outcome) float64 { return o.longestQuery }),
	}
}

// cell compares the writes of a trial with those without a cache.
func (r results) cell(t trial) string {
	o, plain := r.of(t), r.of(trial{way: noCache, sickness: t.sickness})
	text := fmt.Sprintf("%.2f, %.0f ms", o.rate/plain.rate, o.writeTime)
	if t.way == noCache {
		text = fmt.Sprintf("%.0f a second, %.0f ms", o.rate, o.writeTime)
	}
	if o.failed > 0 {
		text += fmt.Sprintf(", %.0f failed", o.failed)
	}
	return text
}

func (r results) print() {
	printRow := func(cells ...string) { fmt.Println("|", strings.Join(cells, " | "), "|") }
	fmt.Printf("%s, %s/%s, %d processors.\n\n", runtime.Version(), runtime.GOOS, runtime.GOARCH, runtime.NumCPU())
	printRow("writes ÷ no cache, and their median time", healthy.name, throttled.name, starved.name, hanging.name,
		"longest other query in the hang: before the failover, and overall")
	printRow(slices.Repeat([]string{"---"}, 6)...)
	for _, w := range ways {
		cells := []string{w.name}
		for _, s := range []sickness{healthy, throttled, starved, hanging} {
			cells = append(cells, r.cell(trial{way: w.name, sickness: s}))
		}
		o := r.of(trial{way: w.name, sickness: hanging})
		printRow(append(cells, fmt.Sprintf("%.0f ms, %.0f ms", o.longestEarlyQuery, o.longestQuery))...)
	}
	fmt.Printf("\n%s, 5 s after a lock of %v, while %s: %s\n", beginChange, lockedFor, throttled.name, r.cell(trial{beginChange, throttled, true}))
}
