//go:build long

package codec

import "testing"

// The garbage collector counts pooled buffers as live. So the heap would grow with those that nobody takes again.
func TestBufferThatOutgrowsItsPoolIsDropped(t *testing.T) {
	var p Buffers
	for range 10 {
		many, one := p.Take(), p.TakeFor(keptBuffer)
		*many = append(*many, make([]byte, keptBuffer+1)...)
		*one = append(*one, *many...)
		p.Give(many)
		p.GiveFor(keptBuffer, one)
	}
	if p.long.Get() != nil || p.pool.Get() != nil {
		t.Error("a buffer that Take must not return is kept")
	}
}
