package pubsub

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/peercache/peercache/pubsub/internal/rules"
)

func FuzzFrame(f *testing.F) {
	lost := frame{Type: rules.Lost, Link: 1 << 40, Seq: 300, Clock: time.Hour, Position: 7, Detail: &rules.Detail{Since: time.Second}}
	lost.Detail.Channels.Add(rules.Channel{Name: "news", Sharded: true})
	for _, sample := range []frame{lost, {Type: rules.Numbered, Position: 300, Name: "news", Body: "text"}} {
		whole := appendFrame(nil, &sample)[1:]
		for i := range len(whole) + 1 {
			f.Add(whole[:i])
		}
	}
	f.Add(appendFrame(nil, &frame{Name: strings.Repeat("x", MaxName+1)})[1:])
	f.Add([]byte(strings.Repeat("\xff", 30)))
	f.Fuzz(func(t *testing.T, b []byte) {
		first, ok := parseFrame(b)
		if !ok {
			return
		}
		second, ok := parseFrame(appendFrame(nil, &first)[1:])
		if !ok || !reflect.DeepEqual(first, second) || len(first.Name) > MaxName {
			t.Errorf("%+v has become %+v", first, second)
		}
	})
}
