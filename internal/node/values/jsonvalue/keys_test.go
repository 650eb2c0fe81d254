//go:build long

package jsonvalue

import (
	"net/netip"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"
)

// endpoint's own methods keep the port.
type endpoint struct {
	netip.Addr
	Port int
}

func (e endpoint) MarshalText() ([]byte, error) { return e.AppendText(nil) }

func (e endpoint) AppendText(b []byte) ([]byte, error) {
	if e == (endpoint{}) {
		return b, nil
	}
	return append(b, e.Addr.String()+" "+strconv.Itoa(e.Port)...), nil
}

func (e *endpoint) UnmarshalText(text []byte) (err error) {
	host, port, _ := strings.Cut(string(text), " ")
	e.Port, _ = strconv.Atoi(port)
	e.Addr, err = netip.ParseAddr(host)
	return err
}

func TestKeyThatInheritsItsMarshaler(t *testing.T) {
	type withPort struct {
		netip.Addr
		Port int
	}
	type withZone struct {
		time.Time
		Shop string
	}
	type Service struct{ Port int }
	type withService struct {
		netip.Addr
		Service
	}
	type nested struct{ withPort }
	type alone struct{ netip.Addr }
	ip := netip.MustParseAddr("192.0.2.1")
	for _, p := range []trip{
		of(map[withPort]int{{ip, 80}: 1}),
		of(map[withZone]int{{time.Unix(1, 0).UTC(), "a"}: 1}),
		of(map[withService]int{{ip, Service{80}}: 1}),
		of(map[nested]int{{withPort{ip, 80}}: 1}),
		of([]struct{ M map[withPort]int }{{map[withPort]int{{ip, 80}: 1}}}),
	} {
		if back, err := p.back(); err == nil || !strings.Contains(err.Error(), "would come back") {
			t.Errorf("%v comes back as %#v, error %v", p.t, back, err)
		}
	}
	for _, p := range []trip{
		of(map[netip.AddrPort]int{netip.AddrPortFrom(ip, 80): 1}),
		of(map[alone]int{{ip}: 1}),
		of(map[endpoint]int{{ip, 80}: 1}),
		of(map[withPort]int{}),
	} {
		if back, err := p.back(); err != nil || !reflect.DeepEqual(back, p.value) {
			t.Errorf("%v comes back as %#v, error %v", p.t, back, err)
		}
	}
}
