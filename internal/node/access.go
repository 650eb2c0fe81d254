package node

import "reflect"

// Facade is a value of package cluster that has a T behind it: a *cluster.Node has a Node, a
// *cluster.Cache a Cache, and a *cluster.Config an Env.
type Facade[T any] interface{ behind() *T }

// Of returns what is behind a value of package cluster. It is the only way past the public API.
func Of[T any](f Facade[T]) *T { return f.behind() }

// Ref makes a struct that embeds it a Facade. Its method is not exported, so that struct's API stays as it is.
type Ref[T any] struct{ to *T }

// RefTo returns the Ref for a facade of t.
func RefTo[T any](t *T) Ref[T] { return Ref[T]{t} }

func (r Ref[T]) behind() *T { return r.to }

// Box makes a struct that embeds it a Facade of a T that it holds itself. So another package can fill in such a struct.
type Box[T any] struct{ held T }

func (b *Box[T]) behind() *T { return &b.held }

// Attached returns the T that another package keeps with a node. At first it is zero.
func Attached[T any](n *Node) *T {
	value, _ := n.attached.LoadOrStore(reflect.TypeFor[T](), new(T))
	return value.(*T)
}
