package pubsub

import (
	"strings"
	"testing"
	"time"
)

func FuzzFrame(f *testing.F) {
	whole := (&frame{typ: typeMessage, link: 1 << 40, seq: 300, clock: time.Hour, name: "news", body: "text"}).append(nil)[1:]
	for i := range len(whole) + 1 {
		f.Add(whole[:i])
	}
	f.Add((&frame{name: strings.Repeat("x", MaxName+1)}).append(nil)[1:])
	f.Add([]byte(strings.Repeat("\xff", 30)))
	f.Fuzz(func(t *testing.T, b []byte) {
		first, ok := parseFrame(b)
		if !ok {
			return
		}
		second, ok := parseFrame(first.append(nil)[1:])
		if second.clock = first.clock; !ok || second != first || len(first.name) > MaxName { // a clock may overflow
			t.Errorf("%+v has become %+v", first, second)
		}
	})
}
