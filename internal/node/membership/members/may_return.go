package members

import "github.com/peercache/peercache/internal/protocol"

// HasEnded reports whether a member's process is known to have ended.
func (m *Members) HasEnded(id protocol.Member) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.roster.Members.AnswersNoMore(id)
}
