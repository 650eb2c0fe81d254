package gossip

import (
	"reflect"

	"github.com/hashicorp/memberlist"
)

// hasLeft reports whether a member said goodbye. memberlist v0.7.0 knows that but does not
// say it: Node.State is not kept up to date (state.go:1297 sets the field of the struct around
// it). So this reads memberlist's own field. Only a callback of memberlist may call it, because
// memberlist holds its lock then. If the field is not found, the answer is no.
//
// A goodbye in the metadata cannot replace this, because memberlist stops spreading the metadata of a member
// that has left. The search would then dial that member's address for a day.
func hasLeft(l *memberlist.Memberlist, name string) bool {
	defer func() { _ = recover() }()
	node := reflect.ValueOf(l).Elem().FieldByName("nodeMap").MapIndex(reflect.ValueOf(name))
	return node.Elem().FieldByName("State").Int() == int64(memberlist.StateLeft)
}

// hasNodeStates reports whether the type of memberlist has what hasLeft reads. The application's build may choose a
// newer version than ours. It looks only at types, because memberlist's lock guards the values.
func hasNodeStates(list reflect.Type) bool {
	defer func() { _ = recover() }() // as in hasLeft
	nodes, _ := list.FieldByName("nodeMap")
	state, _ := nodes.Type.Elem().Elem().FieldByName("State")
	return nodes.Type.Key() == reflect.TypeFor[string]() && reflect.Zero(state.Type).CanInt()
}
