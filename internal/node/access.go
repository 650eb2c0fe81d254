package node

import "reflect"

// Public is a *cluster.Node, or a struct that embeds one.
type Public interface{ opaque() any }

// Of returns the node behind a *cluster.Node. Of and Behind are the only ways past the public API.
func Of(n Public) *Node { return n.opaque().(*Node) }

// Handle makes a struct that embeds it a Public. Neither its field nor its method names Node, because
// each package that names a type compiles all the generic types that its fields and methods lead to.
type Handle struct{ node any }

// HandleOf returns the Handle of n.
func HandleOf(n *Node) Handle { return Handle{n} }

func (h Handle) opaque() any { return h.node }

// Facade is a value of package cluster that has a T behind it: a *cluster.Cache has a Cache,
// and a *cluster.Config an Env.
type Facade[T any] interface{ behind() *T }

// Behind returns what is behind a Facade.
func Behind[T any](f Facade[T]) *T { return f.behind() }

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
