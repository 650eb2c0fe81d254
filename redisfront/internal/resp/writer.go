package resp

import (
	"io"
	"strconv"
	"sync"
)

// flushAt is how many bytes of replies a Writer buffers before it writes them out.
const flushAt = 32 << 10

// buffers is the pool of write buffers that all Writers share, so that an idle connection holds none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// Writer collects replies, and writes them together.
type Writer struct {
	To    io.Writer
	RESP3 bool

	buf *[]byte
	err error // the error of the first write that failed
}

// Write adds a reply. Flush reports whether it was written.
func (w *Writer) Write(r *Reply) {
	if w.buf == nil {
		w.buf = buffers.Get().(*[]byte)
	}
	switch r.Type {
	case TypeNull, TypeNullArray:
		switch {
		case w.RESP3:
			w.text("_\r\n")
		case r.Type == TypeNull:
			w.text("$-1\r\n")
		default:
			w.text("*-1\r\n")
		}
	case TypeStatus:
		w.line('+', r.Bytes)
	case TypeError:
		w.line('-', r.Bytes)
	case TypeInt:
		w.number(':', r.Int)
	case TypeBulk, TypeText:
		w.bulk(r)
	case TypeDouble:
		if w.RESP3 {
			w.line(',', r.Bytes)
		} else {
			w.bulk(r)
		}
	default:
		w.list(r)
	}
	if len(*w.buf) >= flushAt {
		w.send()
	}
}

func (w *Writer) text(s string) { *w.buf = append(*w.buf, s...) }

func (w *Writer) number(typeByte byte, n int64) {
	*w.buf = append(strconv.AppendInt(append(*w.buf, typeByte), n, 10), '\r', '\n')
}

// line writes a status or an error. These may quote the client, so line breaks become spaces.
func (w *Writer) line(typeByte byte, text []byte) {
	b := append(*w.buf, typeByte)
	for _, c := range text[:min(len(text), flushAt)] {
		if c == '\r' || c == '\n' {
			c = ' '
		}
		b = append(b, c)
	}
	*w.buf = append(b, '\r', '\n')
}

func (w *Writer) bulk(r *Reply) {
	if r.Type == TypeText && w.RESP3 {
		w.number('=', int64(len(r.Bytes))+4)
		w.text("txt:")
	} else {
		w.number('$', int64(len(r.Bytes)))
	}
	if len(r.Bytes) < flushAt {
		*w.buf = append(*w.buf, r.Bytes...)
	} else if w.send(); w.err == nil {
		_, w.err = w.To.Write(r.Bytes)
	}
	w.text("\r\n")
}

func (w *Writer) list(r *Reply) {
	switch count := int64(len(r.Items)); {
	case w.RESP3 && r.Type == TypeMap:
		w.number('%', count/2)
	case w.RESP3 && r.Type == TypeSet:
		w.number('~', count)
	case w.RESP3 && r.Type == TypePairs:
		w.number('*', count/2)
	default:
		w.number('*', count)
	}
	for i := range r.Items {
		if w.RESP3 && r.Type == TypePairs && i%2 == 0 {
			w.text("*2\r\n")
		}
		w.Write(&r.Items[i])
	}
}

func (w *Writer) send() {
	if w.err == nil && len(*w.buf) > 0 {
		_, w.err = w.To.Write(*w.buf)
	}
	*w.buf = (*w.buf)[:0]
}

// Flush writes what is collected. It returns the first error of any write.
func (w *Writer) Flush() error {
	if w.buf != nil {
		w.send()
		buffers.Put(w.buf)
		w.buf = nil
	}
	return w.err
}

// Size returns about how many bytes a reply takes in memory.
func (r *Reply) Size() int {
	const own = 64
	size := own + len(r.Bytes)
	for i := range r.Items {
		size += r.Items[i].Size()
	}
	return size
}

// BeginPush starts a push frame, such as a pub/sub message. The caller then adds its items with Write or WriteString.
// RESP2 has no push type, so it gets an array.
func (w *Writer) BeginPush(items int) {
	if w.buf == nil {
		w.buf = buffers.Get().(*[]byte)
	}
	if w.RESP3 {
		w.number('>', int64(items))
	} else {
		w.number('*', int64(items))
	}
}

// WriteString adds a bulk string to a frame that BeginPush has begun.
func (w *Writer) WriteString(s string) {
	w.BeginString(len(s))
	w.WritePart(s)
	w.EndString()
}

// BeginString starts a bulk string whose bytes follow with WritePart. The caller may call Flush between the parts.
func (w *Writer) BeginString(length int) { w.number('$', int64(length)) }

// WritePart adds bytes to the string that BeginString has begun.
func (w *Writer) WritePart(s string) {
	if w.buf == nil {
		w.buf = buffers.Get().(*[]byte)
	}
	for len(*w.buf)+len(s) >= flushAt {
		part := s[:min(len(s), flushAt)]
		w.text(part)
		w.send()
		s = s[len(part):]
	}
	w.text(s)
}

// EndString ends the bulk string that BeginString has started. It must directly follow the last WritePart, with no Flush
// in between.
func (w *Writer) EndString() { w.text("\r\n") }
