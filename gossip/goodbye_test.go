package gossip

import (
	"reflect"
	"testing"

	"github.com/hashicorp/memberlist"
)

func TestHasNodeStates(t *testing.T) {
	listWith := func(nodes any) reflect.Type {
		return reflect.StructOf([]reflect.StructField{{PkgPath: "memberlist", Name: "nodeMap", Type: reflect.TypeOf(nodes)}})
	}
	for list, want := range map[reflect.Type]bool{
		reflect.TypeFor[memberlist.Memberlist]():       true,
		listWith(map[string]*memberlist.Node{}):        true,
		reflect.TypeFor[struct{}]():                    false,
		listWith(map[string]memberlist.Node{}):         false,
		listWith(map[int]*memberlist.Node{}):           false,
		listWith(map[string]*struct{ State string }{}): false,
	} {
		if got := hasNodeStates(list); got != want {
			t.Errorf("%v: got %v, want %v", list, got, want)
		}
	}
}
