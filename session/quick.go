package session

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/peercache/peercache/internal/jsonscan"
)

// readQuickly reads an object as the shop writes it, with the result of unmarshalAny. It gives up at
// every error and at a repeated field. Then o is empty again.
func readQuickly(doc []byte, o object) bool {
	s, fields, seen := &jsonscan.Scanner{Text: doc}, o.fields(), 0
	ok := utf8.Valid(doc) && s.List('{', '}', func() bool {
		name, plain := s.Str()
		if !plain || !s.Take(':') {
			return false
		}
		i := slices.IndexFunc(fields, func(f field) bool { return f.name == string(name[1:len(name)-1]) })
		if i < 0 {
			return s.Value() != nil
		}
		repeated := seen&(1<<i) != 0
		seen |= 1 << i
		return !repeated && readField(s, fields[i].value)
	}) && s.AtEnd()
	if !ok {
		reflect.ValueOf(o).Elem().SetZero()
	}
	return ok
}

// readField reads the next value into the empty field that p points to.
func readField(s *jsonscan.Scanner, p any) bool {
	first := s.Peek()
	if list, ok := p.(*[]string); ok && first == '[' {
		*list = []string{}
		return s.List('[', ']', func() bool {
			*list = append(*list, "")
			return readField(s, &(*list)[len(*list)-1])
		})
	}
	if list, ok := p.(*channels); ok && first == '[' && len(s.Text) <= 2*maxChannels { // it cannot have too many
		*list = channels{}
		return s.List('[', ']', func() bool {
			*list = append(*list, ChannelPermissions{})
			raw := s.Value()
			return raw != nil && (*list)[len(*list)-1].UnmarshalJSON(raw) == nil
		})
	}
	if first == '"' {
		quoted, plain := s.Str()
		return plain && setText(p, quoted[1:len(quoted)-1]) || quoted != nil && json.Unmarshal(quoted, p) == nil
	}
	raw := s.Value()
	if user, ok := p.(**CachedSessionUser); ok && first == '{' {
		*user = new(CachedSessionUser)
		return raw != nil && (*user).UnmarshalJSON(raw) == nil
	}
	return raw != nil && (setValue(p, raw) || json.Unmarshal(raw, p) == nil)
}

// setText gives a field the content of a string, if it knows how.
func setText(p any, text []byte) bool {
	switch p := p.(type) {
	case *string:
		*p = string(text)
	case *ID:
		*p = StringID(string(text))
	case *date:
		return p.UnmarshalText(text) == nil
	default:
		return false
	}
	return true
}

// setValue gives a field a valid JSON value that is no string, if it knows how.
func setValue(p any, raw []byte) (ok bool) {
	number := raw[0] == '-' || '0' <= raw[0] && raw[0] <= '9'
	switch p := p.(type) {
	case *bool:
		*p = raw[0] == 't'
		return *p || raw[0] == 'f'
	case *float64:
		f, err := strconv.ParseFloat(string(raw), 64)
		if ok = number && err == nil; ok {
			*p = f
		}
	case *ID:
		if *p = NullID(); number {
			*p = ID{numberID, string(raw)}
		}
		return number || raw[0] == 'n'
	}
	return ok
}
