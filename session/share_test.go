package session

import (
	"reflect"
	"testing"
)

// Applications compare sessions in this way, most of all in their tests.
func TestGetIsDeeplyEqualToWhatWasSet(t *testing.T) {
	_, c := nodeWith(t, 32<<20)
	want := read(t, written(t, customer(1)))
	if err := c.Store(t.Context(), want); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Get(t.Context(), want.Token); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Get returns %+v, %v; want %+v", got, err, want)
	}
}
