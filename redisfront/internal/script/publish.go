package script

import "github.com/peercache/peercache/redisfront/internal/resp"

// publishSteps is what a message counts towards the budget. It may wait for other nodes.
const publishSteps = 1000

func (m *machine) publish(args [][]byte) resp.Reply {
	switch {
	case len(args) != 3:
		return wrongArity()
	case m.call.readOnly:
		return resp.Error("ERR Write commands are not allowed from read-only scripts.")
	case m.call.Publish == nil:
		m.unserved = true
		return resp.Error("UNSUPPORTED PUBLISH is served only in a script that has no key, and is outside MULTI")
	}
	m.spend(publishSteps)
	return m.call.Publish(args)
}
