package sim

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// These steps check what a node tells its operator.

func (w *world) reports(s step) error {
	return onEach(func(_ *world, p *process) error { return p.hasStats(s.quotes...) })(w, s)
}

// hasStats compares fields as they print. A list prints without its brackets, which would be a variant in a plan.
func (p *process) hasStats(conditions ...string) error {
	stats := reflect.ValueOf(p.Stats())
	for _, condition := range conditions {
		name, value, _ := strings.Cut(condition, "=")
		name, mustDiffer := strings.CutSuffix(name, "!")
		stat := stats.FieldByName(name)
		if !stat.IsValid() {
			return fmt.Errorf("there is no field %s in Stats", name)
		}
		got := strings.Trim(fmt.Sprint(stat), "[]")
		if differs := got != value; differs != mustDiffer {
			return fmt.Errorf("%s is %q", name, got)
		}
	}
	return nil
}

func (w *world) hasLogLine(s step) error {
	return w.checkLog(s, func(lines int) bool { return lines > 0 })
}

func (w *world) countLogLines(s step) error {
	return w.checkLog(s, func(lines int) bool { return lines == int(s.number) })
}

// checkLog counts the lines that have all of a step's quotes. It takes the host's last process, even if that has ended.
func (w *world) checkLog(s step, isRight func(lines int) bool) error {
	last := w.all(func(p *process) bool { return s.means(p) && p.host.last == p })
	if len(last) == 0 || !w.with("logs") {
		return errors.New("there is no such log")
	}
	log := &last[0].log
	if lines := log.Count(s.quotes...); !isRight(lines) {
		return fmt.Errorf("%d lines have %q:\n%s", lines, s.quotes, log)
	}
	return nil
}

// isUnrestored returns an error unless a node serves without its file, and says why.
func (w *world) isUnrestored(s step) error {
	cause, why := s.quotes[0], s.quotes[1]
	return errors.Join(
		w.reports(step{hosts: s.hosts, quotes: []string{"NotRestored=" + cause, "Restored=0"}}),
		w.hasLogLine(step{hosts: s.hosts, quotes: []string{"level=WARN", "starting without saved entries", why, "cause=" + cause}}),
	)
}
