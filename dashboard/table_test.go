package dashboard

import (
	"strings"
	"testing"
)

func TestStatusExplainsEntriesOfNoCache(t *testing.T) {
	s := &state{Nodes: []nodeState{{Name: "n1", figures: figures{Entries: 1, Budget: 1 << 20}}}}
	if got := s.String(); !strings.Contains(got, "peercache's own") {
		t.Errorf("with an entry of no cache the status is:\n%s", got)
	}
	s.Table = []cacheState{{Name: "c", Entries: 1}}
	if got := s.String(); strings.Contains(got, "peercache's own") {
		t.Errorf("without such an entry the status is:\n%s", got)
	}
}

func TestStatusSaysHowToStartTheSampler(t *testing.T) {
	if v, _ := freshness(nil); !strings.Contains(v.Text, "-sampler on") || !strings.Contains(v.Text, "Options.Sampler") {
		t.Errorf("without a sampler the verdict is %+v", v)
	}
}
