//go:build !goexperiment.jsonv2

package jsonvalue

const onV2 = false

type (
	// MarshalerTo is implemented by no type in a build without encoding/json/v2.
	MarshalerTo interface{ absent() }
	// UnmarshalerFrom is implemented by no type in a build without encoding/json/v2.
	UnmarshalerFrom interface{ absent() }
)

func declines(MarshalerTo) bool { return false }
