package members

import "github.com/peercache/peercache/internal/protocol"

// mayReturn lists the missing members that this node has not seen to end. It is called with mu held.
func (m *Members) mayReturn() (list []protocol.Member) {
	for _, missing := range m.roster.Missing.List(m.cfg.Clock.Uptime()) {
		if !m.roster.Members.AnswersNoMore(missing.ID) {
			list = append(list, missing.ID)
		}
	}
	return list
}

// CountMayReturn returns how many dropped members may still be serving, behind a partition.
func (m *Members) CountMayReturn() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.mayReturn())
}
