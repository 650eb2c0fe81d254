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
	// MarshalerTo is an alias for the interface of encoding/json/v2, so that code can name it in builds without that package.
	MarshalerTo = jsonv2.MarshalerTo
	// UnmarshalerFrom is an alias for the interface of encoding/json/v2, so that code can name it in builds without that package.
	UnmarshalerFrom = jsonv2.UnmarshalerFrom
)

// declines reports whether m's MarshalJSONTo returns errors.ErrUnsupported, which tells encoding/json to encode m without it.
func declines(m MarshalerTo) bool {
	return errors.Is(m.MarshalJSONTo(jsontext.NewEncoder(io.Discard, json.DefaultOptionsV1())), errors.ErrUnsupported)
}
