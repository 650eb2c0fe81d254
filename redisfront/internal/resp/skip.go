package resp

import "bytes"

// When the reader skips an oversized command, it keeps the first keptSkipped arguments, except those that are longer
// than shortArg.
const (
	keptSkipped = 2049
	shortArg    = 8 << 10
)

// Skipped returns the first arguments of the command for which Next has just returned ErrTooLarge. Arguments that were
// too long to keep are nil.
func (r *Reader) Skipped() [][]byte { return r.kept }

// beginSkip starts to skip the current command. It discards the part that was already parsed, and makes Next discard
// the rest as it arrives.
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

// skip discards the buffered bytes of the command that is being skipped. It returns nil while more must arrive, and the
// reason for skipping once the command has ended.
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

// keep saves the argument at the start of b for Skipped, or nil in its place if it is too long. It returns false if more
// of the argument must arrive first.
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
