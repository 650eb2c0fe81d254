// Package allfields is the encoding of cluster.AllFields. It turns a value into a tree of plain values, which
// go-msgpack writes. Given the value itself, that library would obey tags and marshalers, write a type that is
// defined from time.Time as empty, and not report a missing field.
//
// The bytes are the header and the tree. A struct is a map from the Go names of its fields. Nil, booleans, numbers,
// strings and bytes are themselves. Anything else is a list that begins with its tag.
//
// Errors name types and fields. They have no value and no key of a map.
package allfields

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	msgpack "github.com/hashicorp/go-msgpack/v2/codec"
)

// header is a byte that begins neither JSON nor MessagePack, and the version of the format.
const header = "\xc1\x01"

// The tags are stored, and must not change.
const (
	tagPointer   int64 = iota // its target follows
	tagList                   // the elements follow
	tagMap                    // keys and values follow in turn
	tagInterface              // an index of heldTypes and the value follow
	tagOpaque                 // the type's fingerprint follows, and its marshaled bytes or nil for zero
)

// heldTypes are what an interface may hold: the results of encoding/json and of SQL drivers. Add only at the end.
var heldTypes = []any{
	false, "",
	[]byte{},
	0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0),
	float32(0), 0.0, json.Number(""),
	time.Time{},
	[16]byte{},
	[]string{},
	[]any{},
	map[string]any{},
}

const maxDepth = 256

var errTooDeep = fmt.Errorf("contains itself, or is nested more than %d levels deep", maxDepth)

// Coder encodes and decodes values. Any goroutine may use it.
type Coder struct {
	handle  msgpack.MsgpackHandle
	layouts sync.Map // reflect.Type of a struct to *layout
}

// New returns a Coder.
func New() *Coder {
	c := new(Coder)
	c.handle.WriteExt = true // tells strings from bytes
	c.handle.MapType = reflect.TypeFor[map[string]any]()
	return c
}

// Append appends the encoding of *p to dst.
func (c *Coder) Append(dst []byte, p any) ([]byte, error) {
	tree, err := c.toTree(reflect.ValueOf(p).Elem(), 0)
	if err != nil {
		return dst, err
	}
	var encoded []byte
	if msgpack.NewEncoderBytes(&encoded, &c.handle).Encode(tree) != nil {
		return dst, errors.New("cannot be written as MessagePack")
	}
	return append(append(dst, header...), encoded...), nil
}

func (c *Coder) toTree(v reflect.Value, depth int) (any, error) {
	switch kind := v.Kind(); {
	case depth > maxDepth:
		return nil, errTooDeep
	case canBeNil(kind) && v.IsNil():
		return nil, nil
	case kind == reflect.Bool:
		return v.Bool(), nil
	case kind == reflect.String:
		return v.String(), nil
	case v.CanInt():
		return v.Int(), nil
	case v.CanUint():
		return v.Uint(), nil
	case v.CanFloat():
		return v.Float(), nil
	case isBytes(v.Type()):
		return pointerToCopy(v).Elem().Bytes(), nil
	case kind == reflect.Struct:
		return c.structToTree(v, depth)
	}
	list, parts, err := split(v)
	for i := 0; err == nil && i < len(parts); i++ {
		var tree any
		tree, err = c.toTree(parts[i], depth+1)
		list = append(list, tree)
	}
	return list, err
}

// split returns the beginning of a container's list, and the values that follow.
func split(v reflect.Value) (list []any, parts []reflect.Value, err error) {
	switch v.Kind() {
	case reflect.Pointer:
		return []any{tagPointer}, []reflect.Value{v.Elem()}, nil
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, v.Index(i))
		}
		return []any{tagList}, parts, nil
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, key, value)
		}
		return []any{tagMap}, parts, nil
	case reflect.Interface:
		index := slices.IndexFunc(heldTypes, func(held any) bool { return reflect.TypeOf(held) == v.Elem().Type() })
		if index < 0 {
			return nil, nil, fmt.Errorf("is an interface with a %v, which a reader could not make", v.Elem().Type())
		}
		return []any{tagInterface, index}, []reflect.Value{v.Elem()}, nil
	}
	return nil, nil, fmt.Errorf("is a %v, which has no encoding", v.Type())
}

func (c *Coder) structToTree(v reflect.Value, depth int) (any, error) {
	layout := c.layoutOf(v.Type())
	if layout.marshaler != nil {
		encoded, err := layout.marshal(v)
		return []any{tagOpaque, layout.fingerprint, encoded}, err
	}
	for _, field := range layout.unexported {
		if !v.FieldByIndex(field.Index).IsZero() {
			return nil, inField(field.Name, errors.New("is set, but is not exported"))
		}
	}
	fields := make(map[string]any, len(layout.exported))
	for _, field := range layout.exported {
		tree, err := c.toTree(v.FieldByIndex(field.Index), depth+1)
		if err != nil {
			return nil, inField(field.Name, err)
		}
		fields[field.Name] = tree
	}
	return fields, nil
}

// inField adds a field's name to the front of an error's path. For a cycle, only the outermost name stays.
func inField(name string, err error) error {
	if errors.Is(err, errTooDeep) {
		err = errTooDeep
	}
	if rest, hasPath := strings.CutPrefix(err.Error(), "field "); hasPath {
		return fmt.Errorf("field %s.%s", name, rest)
	}
	return fmt.Errorf("field %s %w", name, err)
}

func canBeNil(kind reflect.Kind) bool { return kind >= reflect.Chan && kind <= reflect.Slice }

func isBytes(t reflect.Type) bool {
	return (t.Kind() == reflect.Slice || t.Kind() == reflect.Array) && t.Elem().Kind() == reflect.Uint8
}

func pointerToCopy(v reflect.Value) reflect.Value {
	pointer := reflect.New(v.Type())
	pointer.Elem().Set(v)
	return pointer
}
