package codec

import "sync"

// Buffers is a pool of buffers to encode messages in. The zero value works.
type Buffers struct{ pool sync.Pool }

// keptBuffer is the longest buffer that is kept. It has room for a CopyPiece.
const keptBuffer = 256 << 10

// Take returns an empty buffer.
func (p *Buffers) Take() *[]byte {
	if b, ok := p.pool.Get().(*[]byte); ok {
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
