//go:build long

package daemon

import (
	"net"
	"net/http"
	"testing"

	"github.com/peercache/peercache/gossip"
	"github.com/peercache/peercache/internal/crowd"
)

var usualHTTP = shareFiles(plentyOfFiles, true, true).http

func TestSharesOfFilesFit(t *testing.T) {
	for all := 32; all <= plentyOfFiles; all += 1 + all/50 {
		for _, on := range [][2]bool{{true, true}, {true, false}, {false, true}} {
			s := shareFiles(all, on[0], on[1])
			if s.cluster+s.redis+s.http.idle+s.http.busy > all || (s.redis > 0) != on[0] || (s.http.busy > 0) != on[1] || s.cluster < min(64, all/2) {
				t.Errorf("Redis and HTTP %v: %+v", on, s)
			}
		}
	}
	if s := shareFiles(32768, true, true); s.redis != maxRedisClients || s.http.idle != maxIdle {
		t.Errorf("the limit that the warning names gives %+v", s)
	}
}

// Requests beyond the limit are refused, so that they leave room for probes.
func TestRequestsAreBounded(t *testing.T) {
	c := &conns{limits: httpLimits{idle: 2, busy: 2}, places: make(map[net.Conn]*crowd.Place)}
	request := func() (net.Conn, error) {
		_, nc := net.Pipe()
		c.changed(nc, http.StateNew)
		r, _ := http.NewRequestWithContext(c.context(t.Context(), nc), http.MethodGet, "/", nil)
		return nc, admitted(r)
	}
	first, err1 := request()
	second, err2 := request()
	refused, err := request()
	if err1 != nil || err2 != nil || err == nil || problemOf(err).Code != "overloaded" {
		t.Fatalf("errors %v, %v and %v", err1, err2, err)
	}
	c.changed(refused, http.StateClosed)
	c.changed(first, http.StateIdle)
	c.changed(second, http.StateClosed)
	for i := range 3 {
		if _, err := request(); (err == nil) != (i < 2) {
			t.Errorf("request %d after two have ended: error %v", i, err)
		}
	}
}

func TestUsualLimitsOfFilesLeaveRoomForAllLanes(t *testing.T) {
	const accepted, dialed = 4096, 5 * gossip.MaxMembers
	for _, all := range []int{32768, 65536, plentyOfFiles} {
		if s := shareFiles(all, true, true); s.cluster < accepted+dialed {
			t.Errorf("%+v", s)
		}
	}
	if s := shareFiles(1024, true, true); s.redis != 832 {
		t.Errorf("a low limit gives %+v", s)
	}
}
