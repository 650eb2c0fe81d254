//go:build long

package jsonvalue

import (
	"strings"
	"sync"
	"testing"
)

// Opaque is laid out like a message of protobuf's Opaque API. tests/frameworks has real messages.
type Opaque struct {
	name     string `protobuf:"bytes,1,opt,name=name"`
	choice   any    `protobuf_oneof:"choice"`
	Presence [1]uint32
}

func TestOpaqueMessageIsRefused(t *testing.T) {
	message := &Opaque{name: "secret"}
	for want, p := range map[string]trip{
		"it ":            of(message),
		"element [] ":    of([]*Opaque{{choice: 1}}),
		"field Items[] ": of(struct{ Items []*Opaque }{[]*Opaque{nil, message}}),
		"field Any ":     of(struct{ Any any }{message}),
		"field Wrapper ": of(struct{ Wrapper struct{ *Opaque } }{struct{ *Opaque }{message}}),
	} {
		_, err := p.back()
		if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.Contains(err.Error(), "Codec") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v: error %v, want one that begins with %q", p.t, err, want)
		}
	}
	type allowed struct {
		*Opaque    `json:"-"`
		Mu         sync.Mutex
		Nil, Empty *Opaque
	}
	v := &allowed{Opaque: message, Empty: new(Opaque)}
	v.Mu.Lock()
	defer v.Mu.Unlock()
	if _, err := of(v).back(); err != nil {
		t.Error(err)
	}
}
