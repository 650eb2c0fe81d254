package bench

import (
	"github.com/peercache/peercache/bench/internal/load"
	"github.com/peercache/peercache/bench/internal/report"
)

// total adds up the calls and the processor time of all rounds, and of all processes.
func (e *entrant) total(callers int) load.Outcome {
	var all []load.Outcome
	for _, m := range e.got[callers] {
		m.CPU += m.ServerCPU
		all = append(all, m.Outcome)
	}
	return merge(all)
}

// totalRow is row with the percentiles and the processor time of all rounds together. A median could
// leave out the rounds with a garbage collection.
func (e *entrant) totalRow(callers int, base *entrant) report.Row {
	row, all := e.row(callers, base), e.total(callers)
	h := all.Hist.Histogram()
	row.P50, row.P99, row.P999 = micros(h.At(0.5)), micros(h.At(0.99)), micros(h.At(0.999))
	row.CPU = micros(all.CPU) / float64(all.Ops)
	return row
}

func (e *entrant) opsPerCPU(callers int) float64 {
	all := e.total(callers)
	return float64(all.Ops) / all.CPU.Seconds()
}

// compareCPU adds the calls per processor second over those of base, if both were measured.
func (e *entrant) compareCPU(to map[string]float64, name string, base *entrant, callers int) {
	if e != nil && !e.gone && base != nil && !base.gone {
		to[name] = e.opsPerCPU(callers) / base.opsPerCPU(callers)
	}
}

// cpuPerCall returns the microseconds of all processes.
func (m *measured) cpuPerCall() float64 { return micros(m.CPU+m.ServerCPU) / float64(m.Ops) }

// cpuRatios returns, for each round, the calls per processor second over those of base.
func (e *entrant) cpuRatios(base *entrant, callers int) []float64 {
	var ratios []float64
	for round, m := range e.got[callers] {
		ratios = append(ratios, base.got[callers][round].cpuPerCall()/m.cpuPerCall())
	}
	return ratios
}

// median returns the median of a figure over the rounds.
func (e *entrant) median(callers int, figure func(*measured) float64) float64 {
	var all []float64
	for _, m := range e.got[callers] {
		all = append(all, figure(&m))
	}
	return report.Median(all)
}

// residentMB returns the memory of all processes.
func (e *entrant) residentMB(callers int) float64 {
	return e.median(callers, func(m *measured) float64 { return float64(m.RSS) / 1e6 })
}
