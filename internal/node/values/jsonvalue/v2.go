//go:build goexperiment.jsonv2

package jsonvalue

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"io"
)

// onV2 says whether encoding/json runs on encoding/json/v2.
const onV2 = true

type (
	// MarshalerTo is that of encoding/json/v2, under a name that every build has.
	MarshalerTo = jsonv2.MarshalerTo
	// UnmarshalerFrom is that of encoding/json/v2, under a name that every build has.
	UnmarshalerFrom = jsonv2.UnmarshalerFrom
)

// declines reports whether a marshaler leaves its value to encoding/json.
func declines(m MarshalerTo) bool {
	return errors.Is(m.MarshalJSONTo(jsontext.NewEncoder(io.Discard, json.DefaultOptionsV1())), errors.ErrUnsupported)
}
