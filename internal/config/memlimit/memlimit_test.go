package memlimit

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"
)

func TestCheck(t *testing.T) {
	for _, c := range []struct {
		Limits
		want string
	}{
		{Limits{none, none, 2}, "<nil>"},
		{Limits{none, none, 1e17}, "<nil>"},
		{Limits{none, 500 * mib, 2}, "set GOMEMLIMIT to 437 MiB"}, // a fast fill peaks at up to twice the budget
		{Limits{none, 512 * mib, 2}, "<nil>"},                     // the guide's sizes
		{Limits{384 * mib, 448 * mib, 2}, "<nil>"},                // with GOMEMLIMIT
		{Limits{none, 440 * mib, 1.5}, "<nil>"},
		{Limits{256 * mib, none, 2}, "GOMEMLIMIT is 256 MiB"},
		{Limits{none, 256 * mib, 2}, "limit is 256 MiB, so the process may be killed"},
		{Limits{306 * mib, 340 * mib, 2}, "limit is 340 MiB"}, // after Steer
		{Limits{none, 448 * mib, 2}, "set GOMEMLIMIT to 392 MiB"},
		{Limits{none, 512 * mib, 3}, "set GOMEMLIMIT to 448 MiB"},
		{Limits{1024 * mib, 512 * mib, 2}, "set GOMEMLIMIT to 448 MiB"},
	} {
		if got := fmt.Sprint(c.Check(256 * mib)); !strings.Contains(got, c.want) {
			t.Errorf("%+v: %s, want %q", c.Limits, got, c.want)
		}
	}
}

func TestCgroups(t *testing.T) {
	for name, c := range map[string]struct {
		groups string
		files  map[string]string
		want   int64
	}{
		"another system":  {"", nil, none},
		"a container":     {"0::/\n", map[string]string{"memory.max": "4096\n"}, 4096},
		"no limit":        {"0::/\n", map[string]string{"memory.max": "max\n"}, none},
		"a slice above":   {"0::/a.slice/b:c.service\n", map[string]string{"a.slice/memory.max": "4096\n", "a.slice/b:c.service/memory.max": "8192\n", "z/memory.max": "1\n"}, 4096},
		"outside":         {"0::/../../x\n", map[string]string{"memory.max": "4096\n"}, 4096},
		"version 1":       {"5:cpu:/z\n4:memory:/docker/abc\n0::/\n", map[string]string{"memory/memory.limit_in_bytes": "4096\n", "z/memory.max": "1\n"}, 4096},
		"version 1, none": {"4:memory:/\n", map[string]string{"memory/memory.limit_in_bytes": "9223372036854771712\n"}, none},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}}
		for file, text := range c.files {
			root["sys/fs/cgroup/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := ofCgroups(root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
