//go:build long

package membership
