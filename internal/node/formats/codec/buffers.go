package codec

import "sync"

// Buffers is a pool of buffers to encode messages in. The zero value works.
type Buffers struct{ pool, long sync.Pool }

// keptBuffer is the largest capacity in the pool for ordinary messages. Larger buffers have their own pool, because
// frequent small messages would keep them alive for ever. A CopyPiece fits into this size.
const keptBuffer = 256 << 10

// Take returns an empty buffer.
func (p *Buffers) Take() *[]byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
		return b
	}
	return new([]byte)
}

// TakeFor is Take for a message with a value of that size.
func (p *Buffers) TakeFor(size int) *[]byte {
	if size <= keptBuffer {
		return p.Take()
	}
	if b, ok := p.long.Get().(*[]byte); ok {
		return b
	}
	return new([]byte)
}

// Give returns a buffer to the pool.
func (p *Buffers) Give(b *[]byte) {
	if cap(*b) <= keptBuffer {
		*b = (*b)[:0]
		p.pool.Put(b)
	}
}

// GiveFor returns a buffer from TakeFor to its pool. Only such buffers enter the pool of large ones, which would
// otherwise receive more buffers than are taken from it.
func (p *Buffers) GiveFor(size int, b *[]byte) {
	if size <= keptBuffer {
		p.Give(b)
		return
	}
	*b = (*b)[:0]
	p.long.Put(b)
}
