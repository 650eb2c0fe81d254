//go:build !long

package slow

const long = false
