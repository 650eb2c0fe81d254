package fiberstore

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/peercache/peercache/internal/node/formats/codec"
	"github.com/peercache/peercache/internal/usersessions"
)

// Codec decodes one value of a session. A session.Codec of Fiber is one.
type Codec interface {
	// Name returns the name that Fiber has stored with each session.
	Name() string
	// Unmarshal decodes data into v, which is a *any.
	Unmarshal(data []byte, v any) error
}

// With a Codec, Fiber v3.8 stores a session as a record, in which each value is encoded by itself. So a merge needs no codec.
// A text is its length and its bytes, and all numbers are varints. A record has:
//
//   - recordStart, with which no gob stream begins
//   - the codec's name, as a text
//   - 0, or 1 and the two numbers of the session's deadline
//   - the number of values, and the name and the encoding of each as texts, sorted by name
const (
	recordTag   = "\x00FSR"
	recordStart = recordTag + "\x01" // the last byte is the version
)

type record struct {
	head   string // all before the number of values; it is the same for as long as a session lives
	codec  string
	values map[string]string
}

func parseRecord(b []byte) (record, bool) {
	rest, ok := bytes.CutPrefix(b, []byte(recordStart))
	if !ok {
		return record{}, false
	}
	in := codec.NewDecoder(rest)
	r := record{codec: in.String(), values: make(map[string]string)}
	if hasDeadline := in.Uvarint() == 1; hasDeadline {
		in.Uvarint()
		in.Uvarint()
	}
	r.head = string(b[:len(b)-in.Len()])
	for left := in.Uvarint(); left > 0 && !in.Failed(); left-- {
		name := in.String()
		r.values[name] = in.String()
	}
	return r, !in.Failed() && !in.More()
}

func (r record) encode() []byte {
	b := binary.AppendUvarint([]byte(r.head), uint64(len(r.values)))
	for _, name := range slices.Sorted(maps.Keys(r.values)) {
		b = codec.AppendString(codec.AppendString(b, name), r.values[name])
	}
	return b
}

// These errors replace those of a codec, which may have a part of a value.
var (
	errNoCodec = errors.New("fiberstore: Options.Codec must be the Codec of Fiber's sessions")
	errCodec   = errors.New("fiberstore: the Codec cannot decode a session's value into an any")
	errRecord  = errors.New("fiberstore: a session is damaged, or has the format of a Fiber after v3.8")
)

// decodeRecord returns the values of a session that has the recordTag. own may be nil.
func decodeRecord(b []byte, own Codec) (map[any]any, error) {
	r, ok := parseRecord(b)
	if !ok {
		return nil, errRecord
	}
	unmarshal := json.Unmarshal
	if own != nil && own.Name() == r.codec {
		unmarshal = own.Unmarshal
	} else if r.codec != "json" {
		return nil, errNoCodec
	}
	values := make(map[any]any, len(r.values))
	for name, encoded := range r.values {
		var value any
		if unmarshal([]byte(encoded), &value) != nil {
			return nil, errCodec
		}
		values[name] = value
	}
	return values, nil
}

// recordsOrGob is the usersessions.Format of Fiber v3. It leaves the values of a record encoded.
type recordsOrGob struct{ usersessions.Gob }

type encodedValue struct{ codec, bytes string }

func (f recordsOrGob) Split(b []byte) (map[any]any, bool) {
	r, ok := parseRecord(b)
	if !ok {
		return f.Gob.Split(b)
	}
	values := make(map[any]any, len(r.values))
	for name, encoded := range r.values {
		values[name] = encodedValue{r.codec, encoded}
	}
	return values, true
}

func (f recordsOrGob) Join(values map[any]any, like []byte) ([]byte, bool) {
	r, ok := parseRecord(like)
	if !ok {
		return f.Gob.Join(values, like)
	}
	clear(r.values)
	for name, value := range values {
		encoded, ok := value.(encodedValue)
		if !ok || encoded.codec != r.codec { // another request has stored another format
			return nil, false
		}
		r.values[name.(string)] = encoded.bytes
	}
	return r.encode(), true
}
