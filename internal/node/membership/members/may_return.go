package members

import (
	"slices"
	"time"

	"github.com/peercache/peercache/internal/protocol"
)

// CountLostTogether returns the most members that were dropped at about one time, and may still be serving behind a partition.
// Crashes at different times do not add up, although each member stays missing for a day.
func (m *Members) CountLostTogether() (most int) {
	together := 2 * m.View().Times.Failover
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.roster.Quorum.CallRoll(m.cfg.Clock.Uptime()).Voters > 0 { // only the side with the quorum serves
		return 0
	}
	var ends []time.Duration // of their absences, which all last as long
	for _, missing := range m.roster.Missing.List(m.cfg.Clock.Uptime()) {
		if !m.roster.Members.AnswersNoMore(missing.ID) {
			ends = append(ends, missing.Until)
		}
	}
	slices.Sort(ends)
	for first, end := range ends {
		after, _ := slices.BinarySearch(ends, end+together)
		most = max(most, after-first)
	}
	return most
}

// HasEnded reports whether a member's process is known to have ended.
func (m *Members) HasEnded(id protocol.Member) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.roster.Members.AnswersNoMore(id)
}
