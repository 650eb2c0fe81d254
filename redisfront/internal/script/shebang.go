package script

import (
	"bytes"
	"strings"

	"github.com/peercache/peercache/redisfront/internal/resp"
)

// shebangError reports an invalid "#!" line at the start of a script. Its text is the same as in Redis.
type shebangError string

func (e shebangError) Error() string { return string(e) }

// readShebang notes the flags of a first line such as "#!lua flags=no-writes". It returns the source
// without that line's text, so the lines keep their numbers.
func (s *Script) readShebang(source []byte) ([]byte, error) {
	if !bytes.HasPrefix(source, []byte("#!")) {
		return source, nil
	}
	line, _, whole := bytes.Cut(source, []byte("\n"))
	if !whole {
		return nil, shebangError("Invalid script shebang")
	}
	words, err := resp.Words(bytes.Clone(line))
	if err != nil {
		return nil, shebangError("Invalid engine in script shebang")
	}
	if engine := string(words[0]); engine != "#!lua" {
		return nil, shebangError("Unexpected engine in script shebang: " + engine)
	}
	for _, option := range words[1:] {
		flags, ok := strings.CutPrefix(string(option), "flags=")
		if !ok {
			return nil, shebangError("Unknown lua shebang option: " + string(option))
		}
		if err := s.readFlags(flags); err != nil {
			return nil, err
		}
	}
	s.declaresWrites = !s.readOnly
	return source[len(line):], nil
}

func (s *Script) readFlags(flags string) error {
	if flags == "" {
		return nil
	}
	for flag := range strings.SplitSeq(flags, ",") {
		switch flag {
		case "no-writes":
			s.readOnly = true
		// These flags are accepted and ignored, because they concern states of Redis that a node is never in.
		case "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys":
		default:
			return shebangError("Unexpected flag in script shebang: " + flag)
		}
	}
	return nil
}
