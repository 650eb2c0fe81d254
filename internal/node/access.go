package node

import "reflect"

// Public is a *cluster.Node, or a struct that embeds one.
type Public interface{ opaque() any }

// Of returns the node behind a *cluster.Node. Of and Behind are the only ways past the public API.
func Of(n Public) *Node { return n.opaque().(*Node) }

// Handle makes a struct that embeds it a Public. It holds the *Node as an any, because every package that mentions a type
// has to compile all generic types that its fields and methods lead to.
type Handle struct{ node any }

// HandleOf returns the Handle of n.
func HandleOf(n *Node) Handle { return Handle{n} }

func (h Handle) opaque() any { return h.node }

// Facade is a public type of package cluster that wraps an internal T: a *cluster.Cache wraps a Cache, and a
// *cluster.Config an Env.
type Facade[T any] interface{ behind() *T }

// Behind returns the internal value that f wraps.
func Behind[T any](f Facade[T]) *T { return f.behind() }

// Ref makes a struct that embeds it a Facade of a *T. Its method is not exported, so it adds nothing to that struct's API.
type Ref[T any] struct{ to *T }

// RefTo returns a Ref that points to t.
func RefTo[T any](t *T) Ref[T] { return Ref[T]{t} }

func (r Ref[T]) behind() *T { return r.to }

// Box is like Ref, but holds the T by value. So another package can set the T of a zero struct through Behind.
type Box[T any] struct{ held T }

func (b *Box[T]) behind() *T { return &b.held }

// BoxOf returns a Box that holds t.
func BoxOf[T any](t T) Box[T] { return Box[T]{t} }

// Unbox returns what b holds. Unlike Behind, it does not move b to the heap.
func Unbox[T any](b Box[T]) T { return b.held }

// Attached returns the node's one value of type T, in which another package keeps per-node state. It starts as the zero T.
func Attached[T any](n *Node) *T {
	value, _ := n.attached.LoadOrStore(reflect.TypeFor[T](), new(T))
	return value.(*T)
}
