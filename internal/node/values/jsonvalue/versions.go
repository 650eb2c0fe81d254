package jsonvalue

import (
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"strconv"
)

// encoding/json runs on encoding/json/v2, unless a build has GOEXPERIMENT=nojsonv2. On v2 it calls more methods, allows
// more names, and knows more options in tags. So this file asks encoding/json.

// onV2 says whether encoding/json runs on encoding/json/v2.
var onV2 = nameInTag("€") != ""

// nameInTag returns the name that encoding/json takes from the first part of a tag, or "" if it takes none.
func nameInTag(part string) string {
	const untagged = "Untagged"
	v := reflect.New(reflect.StructOf([]reflect.StructField{
		{Name: untagged, Type: reflect.TypeFor[int](), Tag: reflect.StructTag("json:" + strconv.Quote(part))},
	}))
	var written map[string]int
	if text, err := json.Marshal(v.Interface()); err == nil && json.Unmarshal(text, &written) == nil {
		for name := range written {
			if name != untagged {
				return name
			}
		}
	}
	return ""
}

// reshaping matches the options with which v2 may write a field in another place or form. It also
// matches usual options with a flaw, such as a space at the end, which v2 overlooks.
var reshaping = regexp.MustCompile(`^(embed|inline|unknown|format|omitempty|omitzero|string)\b`)

// optionTraits returns what the options of a field's tag mean for its struct. embedded says that
// encoding/json takes the field's own fields into that struct anyway.
func optionTraits(options []string, embedded bool) (unusual, reshapes bool) {
	for _, o := range options {
		if o != "" && o != "omitempty" && o != "omitzero" && o != "string" && !embedded {
			unusual, reshapes = onV2, reshapes || onV2 && reshaping.MatchString(o)
		}
	}
	return unusual, reshapes
}

// marshalerRank is 0 for a type without a marshaler. encoding/json calls the one of the highest rank.
func marshalerRank(t reflect.Type) int {
	switch {
	case takesJSONText(t.MethodByName("MarshalJSONTo")):
		return 4
	case is[json.Marshaler](t):
		return 3
	case onV2 && is[encoding.TextAppender](t):
		return 2
	case is[encoding.TextMarshaler](t):
		return 1
	}
	return 0
}

// readsStream reports whether a pointer has the unmarshaler of v2, which encoding/json prefers to others.
func readsStream(p reflect.Type) bool { return takesJSONText(p.MethodByName("UnmarshalJSONFrom")) }

// takesJSONText reports whether a method exists, and takes an encoder or a decoder of encoding/json/jsontext.
// A build without v2 lacks that package, so it cannot be imported.
func takesJSONText(m reflect.Method, exists bool) bool {
	return exists && m.Type.NumIn() == 2 && pointee(m.Type.In(1)).PkgPath() == "encoding/json/jsontext"
}
