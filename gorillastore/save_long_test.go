//go:build long

package gorillastore

import (
	"errors"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/tests/tools/logintest"
)

func TestBelowFence(t *testing.T) {
	node, loseQuorum := logintest.Fenced(t)
	s := open(t, node)
	early := begin(t, s, nil)
	cookie := early.login(3600)
	loseQuorum()
	late := begin(t, s, cookie)
	late.Options.MaxAge = -1 // many handlers ignore the error of Get
	_, logout := late.trySave()
	_, change := early.trySave()
	for call, err := range map[string]error{"Get": late.getErr, "logout": logout, "change": change, "Renew": s.Renew(late.r, late.Session)} {
		if !errors.Is(err, cluster.ErrUnavailable) {
			t.Errorf("%s: error %v", call, err)
		}
	}
}
