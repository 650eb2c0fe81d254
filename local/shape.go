package local

import (
	"reflect"
	"strconv"
	"strings"
)

// keyFields are the fields of a key, in the order of its text.
type keyFields []keyField

// shape describes how keys become texts, such as "id string, tenantid integer". Two releases of an application whose
// keys have different shapes may give one row different texts. The name of a single field does not affect the text.
func (fields keyFields) shape() string {
	if len(fields) == 1 {
		return string(fields[0].class)
	}
	parts := make([]string, len(fields))
	for i, field := range fields {
		parts[i] = field.name + " " + string(field.class)
	}
	return strings.Join(parts, ", ")
}

// canHave reports whether some key has this text. It takes a marshaler to have any.
func (fields keyFields) canHave(text string) bool {
	if len(fields) == 1 {
		return fields[0].canHave(text)
	}
	text = hideEscapes.Replace(text)
	parts := strings.Split(text, ":")
	if len(parts) != len(fields) || strings.Contains(text, `\`) {
		return false
	}
	for i, field := range fields {
		if !field.canHave(parts[i]) {
			return false
		}
	}
	return true
}

var hideEscapes = strings.NewReplacer(`\\`, "_", `\:`, "_")

func (f keyField) canHave(text string) bool {
	switch {
	case f.takesAnyText():
		return true
	case f.class == classBool:
		return text == "true" || text == "false"
	case f.typ.Kind() <= reflect.Int64:
		n, err := strconv.ParseInt(text, 10, f.typ.Bits())
		return err == nil && strconv.FormatInt(n, 10) == text
	}
	n, err := strconv.ParseUint(text, 10, f.typ.Bits())
	return err == nil && strconv.FormatUint(n, 10) == text
}
