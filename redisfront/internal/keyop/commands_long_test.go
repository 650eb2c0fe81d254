//go:build long

package keyop

import (
	"fmt"
	"testing"

	"github.com/peercache/peercache/tests/tools/transcript"
)

// A quadratic search would need 10^10 comparisons for each of these commands.
func TestCommandsWithManyMembers(t *testing.T) {
	const count = 150_000
	args := transcript.Words("SADD k")
	for i := range count {
		args = append(args, fmt.Append(nil, i))
	}
	r := &Record{}
	for _, name := range []string{"SADD", "SREM"} {
		args[0] = []byte(name)
		if got := apply(t, r, args); got.Int != count {
			t.Errorf("%s: %s", name, format(t, got))
		}
	}
}
