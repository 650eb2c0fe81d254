//go:build mistakes

package dashboard

import (
	"testing"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/mistakes"
)

// The sampler finds out when a write leaves old near copies behind. It needs
//
//	go run ./tests/tools/mistakes/go test -run ... ./dashboard
func TestSamplerFindsMistake(t *testing.T) { harness.Virtual(t, testSamplerFindsMistake) }

func testSamplerFindsMistake(t *harness.Bubble) {
	mistakes.Make("protocol/writes-without-revoking")
	defer mistakes.Make("")
	_, all := start(t, 3, Options{Sampler: true})
	s := await(t, all[0], "stale reads", func(s *state) bool { return s.Freshness.Level == "bad" })
	t.Logf("%s %+v", s.Freshness.Title, s.Wrong[0])
}
