//go:build long

package usersessions

import "testing"

func TestLookupFindsAKeyOfAnyStringType(t *testing.T) {
	type key string
	values := map[any]any{key("user"): 42, 7: "seven", nil: "nil"}
	if got := Lookup(values, "user"); got != 42 {
		t.Errorf("the user is %v, want 42", got)
	}
	if got := Lookup(values, "other"); got != nil {
		t.Errorf("a missing key has the value %v", got)
	}
}
