package allfields

import "math"

// These are the type bytes with which MessagePack items begin. For a number or a length, adding 1 to the code doubles its width.
const (
	codeShortMap    = 0x80
	codeShortList   = 0x90
	codeShortString = 0xa0
	codeNil         = 0xc0
	codeFalse       = 0xc2
	codeTrue        = 0xc3
	codeBytes8      = 0xc4
	codeFloat64     = 0xcb
	codeUint8       = 0xcc
	codeInt8        = 0xd0
	codeString8     = 0xd9
	codeList16      = 0xdc
	codeMap16       = 0xde
)

// writer appends items of MessagePack, each in its shortest form.
type writer []byte

// put writes a type byte, followed by the lowest width bytes of n in big-endian order.
func (w *writer) put(code byte, width int, n uint64) {
	*w = append(*w, code)
	for i := width - 1; i >= 0; i-- {
		*w = append(*w, byte(n>>(8*i)))
	}
}

// putWidened writes n in the smallest width, from width upward, that holds it. code is the type byte for the initial width.
func (w *writer) putWidened(code byte, width int, n uint64) {
	for n>>(8*width) != 0 {
		code++
		width *= 2
	}
	w.put(code, width, n)
}

func (w *writer) putCode(code byte) { *w = append(*w, code) }

func (w *writer) putUint(n uint64) {
	if n <= math.MaxInt8 {
		w.putCode(byte(n))
	} else {
		w.putWidened(codeUint8, 1, n)
	}
}

func (w *writer) putInt(n int64) {
	if n >= -32 && n <= math.MaxInt8 {
		w.putCode(byte(n))
		return
	}
	code, width := byte(codeInt8), 1
	for signed(uint64(n), width) != n {
		code++
		width *= 2
	}
	w.put(code, width, uint64(n))
}

// signed reads the lowest bytes of n as a signed number.
func signed(n uint64, width int) int64 {
	unused := 64 - 8*width
	return int64(n<<unused) >> unused
}

func (w *writer) putString(s string) {
	if len(s) < 32 {
		w.putCode(codeShortString | byte(len(s)))
	} else {
		w.putWidened(codeString8, 1, uint64(len(s)))
	}
	*w = append(*w, s...)
}

func (w *writer) putBytes(b []byte) {
	w.putWidened(codeBytes8, 1, uint64(len(b)))
	*w = append(*w, b...)
}

// begin writes the header of a list or a map. It uses shortCode for fewer than 16 elements, and code otherwise.
func (w *writer) begin(shortCode, code byte, length int) {
	if length < 16 {
		w.putCode(shortCode | byte(length))
	} else {
		w.putWidened(code, 2, uint64(length))
	}
}

// beginTagged begins a list whose first element is tag. The caller then writes parts more elements.
func (w *writer) beginTagged(tag int64, parts int) {
	w.begin(codeShortList, codeList16, 1+parts)
	w.putInt(tag)
}

type itemKind uint8

const (
	itemInvalid itemKind = iota
	itemNil
	itemBool
	itemInt
	itemUint // an integer above math.MaxInt64; smaller ones are itemInt
	itemFloat
	itemString
	itemBytes
	itemList
	itemMap
)

// item is one decoded MessagePack token: a scalar, or the header of a string, byte string, list or map.
type item struct {
	kind itemKind
	n    uint64 // the bits of a number or boolean, or a length
}

type reader struct {
	b  []byte
	at int
}

// next reads the next token. It returns an invalid item if a length exceeds the remaining input, so callers may allocate by it.
func (r *reader) next() item {
	it := r.head()
	if it.kind >= itemString && it.n > uint64(len(r.b)-r.at) {
		return item{}
	}
	switch {
	case it.kind == itemString || it.kind == itemBytes:
		r.at += int(it.n)
	case it.kind == itemUint && it.n <= math.MaxInt64:
		it.kind = itemInt
	}
	return it
}

// content returns the string or bytes that next has just read, without a copy.
func (r *reader) content(it item) []byte { return r.b[r.at-int(it.n) : r.at] }

func (r *reader) head() item {
	if r.at == len(r.b) {
		return item{}
	}
	code := r.b[r.at]
	r.at++
	switch {
	case int8(code) >= -32:
		return item{itemInt, uint64(int8(code))}
	case code < codeShortList:
		return item{itemMap, uint64(code - codeShortMap)}
	case code < codeShortString:
		return item{itemList, uint64(code - codeShortList)}
	case code < codeNil:
		return item{itemString, uint64(code - codeShortString)}
	}
	switch code {
	case codeNil:
		return item{kind: itemNil}
	case codeFalse, codeTrue:
		return item{itemBool, uint64(code - codeFalse)}
	case codeFloat64:
		return r.number(itemFloat, 8)
	case codeInt8, codeInt8 + 1, codeInt8 + 2, codeInt8 + 3:
		return r.number(itemInt, 1<<(code-codeInt8))
	case codeUint8, codeUint8 + 1, codeUint8 + 2, codeUint8 + 3:
		return r.number(itemUint, 1<<(code-codeUint8))
	case codeBytes8, codeBytes8 + 1, codeBytes8 + 2:
		return r.number(itemBytes, 1<<(code-codeBytes8))
	case codeString8, codeString8 + 1, codeString8 + 2:
		return r.number(itemString, 1<<(code-codeString8))
	case codeList16, codeList16 + 1:
		return r.number(itemList, 2<<(code-codeList16))
	case codeMap16, codeMap16 + 1:
		return r.number(itemMap, 2<<(code-codeMap16))
	}
	return item{}
}

func (r *reader) number(kind itemKind, width int) item {
	if width > len(r.b)-r.at {
		return item{}
	}
	var n uint64
	for _, b := range r.b[r.at : r.at+width] {
		n = n<<8 | uint64(b)
	}
	r.at += width
	if kind == itemInt {
		n = uint64(signed(n, width))
	}
	return item{kind, n}
}

// skip advances past the next value and everything nested in it. It reports whether the value was complete and valid.
func (r *reader) skip() bool {
	for left := uint64(1); left > 0; left-- {
		switch it := r.next(); it.kind {
		case itemInvalid:
			return false
		case itemList:
			left += it.n
		case itemMap:
			left += 2 * it.n
		}
	}
	return true
}
