package gossip

import (
	"reflect"

	"github.com/hashicorp/memberlist"
)

// hasLeft reports whether a member has left gracefully, rather than failed. memberlist v0.7.0 knows that but does not
// expose it: Node.State is not kept up to date (state.go:1297 sets the field of the enclosing struct). So hasLeft reads
// that field by reflection, and returns false if it is missing. Only a callback of memberlist may call hasLeft, because
// memberlist holds its lock then.
//
// A leave notice in the node's metadata cannot replace this, because memberlist stops spreading the metadata of a member
// that has left. The search for lost members would then dial that member's address for a day.
func hasLeft(l *memberlist.Memberlist, name string) bool {
	defer func() { _ = recover() }()
	node := reflect.ValueOf(l).Elem().FieldByName("nodeMap").MapIndex(reflect.ValueOf(name))
	return node.Elem().FieldByName("State").Int() == int64(memberlist.StateLeft)
}

// hasNodeStates reports whether memberlist's type has the unexported fields that hasLeft reads, since an application may
// build with a newer memberlist. It inspects only types, because memberlist's lock guards the values.
func hasNodeStates(list reflect.Type) bool {
	defer func() { _ = recover() }() // reflect panics if a field is missing or has another type
	nodes, _ := list.FieldByName("nodeMap")
	state, _ := nodes.Type.Elem().Elem().FieldByName("State")
	return nodes.Type.Key() == reflect.TypeFor[string]() && reflect.Zero(state.Type).CanInt()
}
