package transfer

import "strings"

// findFieldTTLs marks the hashes in which a field has its own time to live. A node cannot store that.
// It needs HTTL, which came with Redis 7.4 and Valkey 9.
func (r *reader) findFieldTTLs(items []item) error {
	if r.httlRefusal != "" || r.server.isPeercache {
		return nil
	}
	var commands []command
	var hashes []*item
	for i := range items {
		it := &items[i]
		if it.kind != "hash" || len(it.value) == 0 {
			continue
		}
		args := []any{it.key, "FIELDS", len(it.value) / 2}
		for field := 0; field+1 < len(it.value); field += 2 {
			args = append(args, it.value[field])
		}
		commands = append(commands, cmd("HTTL", args...))
		hashes = append(hashes, it)
	}
	return r.pipeline(commands, func(i int, reply any) error {
		switch {
		case code(reply) == "":
			ttls, _ := reply.([]any)
			hashes[i].takeFieldTTLs(ttls)
		case code(reply) == "WRONGTYPE": // the hash is gone
			hashes[i].value = nil
		case code(reply) == "NOPERM", isUnknownCommand(reply.(error)):
			r.httlRefusal = code(reply)
		default:
			return r.failed(reply.(error))
		}
		return nil
	})
}

// isUnknownCommand reports whether an error reply of Redis, or of a proxy in front of it, says that a command is unsupported.
func isUnknownCommand(err error) bool {
	text := strings.ToLower(err.Error())
	return strings.Contains(text, "unknown") || strings.Contains(text, "support")
}

// takeFieldTTLs applies the reply of HTTL to a hash, and notes whether any field has its own TTL. It drops the fields that
// have expired or been deleted since the hash was read, because their copies would not expire.
func (it *item) takeFieldTTLs(ttls []any) {
	var left []any
	for i, reply := range ttls[:min(len(ttls), len(it.value)/2)] {
		ttl, _ := reply.(int64)
		if ttl == noKey {
			continue
		}
		if ttl != noExpiry {
			it.hasFieldTTLs = true
		}
		left = append(left, it.value[2*i], it.value[2*i+1])
	}
	it.value = left
}
