package resp

import "bytes"

// Of a command that is too large, the reader keeps this many arguments if each is this short.
const (
	keptSkipped = 2049
	shortArg    = 8 << 10
)

// Skipped returns the first arguments of the command for which Next has just returned ErrTooLarge. A long
// one is nil.
func (r *Reader) Skipped() [][]byte { return r.kept }

// beginSkip drops what is checked of the present array, and makes Next drop the rest.
func (r *Reader) beginSkip(why error) {
	r.skipped = why
	checked := r.buf[r.start : r.start+r.scanned]
	_, at, _ := number(checked)
	for at < len(checked) {
		length, header, _ := bulkHeader(checked[at:])
		r.keep(checked[at+header:], length)
		at += header + length + 2
	}
	r.start, r.scanned, r.need = r.start+r.scanned, 0, 0
}

// skip drops the bytes of a command as they arrive. At its end it returns the reason.
func (r *Reader) skip() error {
	for {
		n := min(r.discard, r.end-r.start)
		if r.start, r.discard = r.start+n, r.discard-n; r.discard > 0 {
			return nil
		}
		if r.left == 0 {
			why := r.skipped
			r.skipped = nil
			return why
		}
		length, header, err := bulkHeader(r.buf[r.start:r.end])
		if header == 0 || !r.keep(r.buf[r.start+header:r.end], length) {
			return err
		}
		r.discard, r.left = header+length+2, r.left-1
	}
}

// keep notes the argument at the start of b. It returns false if more of that must arrive first.
func (r *Reader) keep(b []byte, length int) bool {
	switch {
	case r.skipped != ErrTooLarge || len(r.kept) == keptSkipped:
	case length <= shortArg && len(b) < length:
		return false
	case length <= shortArg && r.Memory.Take(length):
		r.kept, r.keptHeld = append(r.kept, bytes.Clone(b[:length])), r.keptHeld+length
	default:
		r.kept = append(r.kept, nil)
	}
	return true
}
