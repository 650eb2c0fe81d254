package resp

// BeginPush begins a frame that answers no command. Its items follow, each with Write or WriteString. RESP2
// has no such type, and gets an array.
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

// BeginString is WriteString for a string whose bytes follow with WritePart. Flush may come between the parts.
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

// EndString follows the last WritePart at once.
func (w *Writer) EndString() { w.text("\r\n") }
