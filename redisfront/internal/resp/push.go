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
	w.number('$', int64(len(s)))
	for len(*w.buf)+len(s) >= flushAt {
		part := s[:min(len(s), flushAt)]
		w.text(part)
		w.send()
		s = s[len(part):]
	}
	w.text(s)
	w.text("\r\n")
}
