//go:build long

package calls

import (
	"errors"
	"testing"

	"github.com/peercache/peercache/internal/node/membership/members"
	"github.com/peercache/peercache/internal/node/requests/failure"
	"github.com/peercache/peercache/internal/protocol"
)

// A faulty owner may offer a reader the turn to load, although the call has no loader.
func TestTurnsAreForLoaders(t *testing.T) {
	for _, s := range []protocol.Status{protocol.YourTurn, protocol.Loading} {
		var f Found
		err := new(Engine).heard(new(Op), &members.Holder{Name: "n2"}, &protocol.Answer{Status: s, Turn: 1}, nil, &f)
		if !errors.Is(err, failure.ErrUnavailable) || f.Grant != nil || f.Loading {
			t.Errorf("status %d: %+v, %v", s, f, err)
		}
	}
}
