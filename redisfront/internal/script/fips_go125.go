//go:build !go1.26

package script

// allowSHA1 only calls f, because Go 1.25 has no exceptions from GODEBUG=fips140=only.
func allowSHA1(f func()) { f() }
