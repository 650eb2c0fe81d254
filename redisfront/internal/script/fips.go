//go:build go1.26

package script

import "crypto/fips140"

// allowSHA1 lets f use SHA-1 with GODEBUG=fips140=only. Redis names scripts by that hash, and we protect nothing with it.
func allowSHA1(f func()) { fips140.WithoutEnforcement(f) }
