package resp

// byVersion writes the replies of sorted sets and of WATCH, whose shape depends on the version.
func (w *Writer) byVersion(r *Reply) {
	switch {
	case r.Type == TypeDouble && w.RESP3:
		w.line(',', r.Bytes)
	case r.Type == TypeDouble:
		w.bulk(r)
	case r.Type == TypeNullArray && w.RESP3:
		w.text("_\r\n")
	case r.Type == TypeNullArray:
		w.text("*-1\r\n")
	case w.RESP3:
		w.number('*', int64(len(r.Items)/2))
		for i := 0; i+1 < len(r.Items); i += 2 {
			w.text("*2\r\n")
			w.Write(&r.Items[i])
			w.Write(&r.Items[i+1])
		}
	default:
		w.list(r)
	}
}

// Nested returns a reply of TypePairs as RESP3 has it.
func (r *Reply) Nested() Reply {
	pairs := make([]Reply, len(r.Items)/2)
	for i := range pairs {
		pairs[i] = Array(r.Items[2*i : 2*i+2]...)
	}
	return Array(pairs...)
}
