//go:build long

package loading

const (
	MaxHung      = maxHung
	OwnerTimeout = ownerTimeout
)

var ErrHung = errHung
