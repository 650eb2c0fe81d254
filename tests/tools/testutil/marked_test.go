//go:build long

package testutil

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"testing"
)

func TestFindMark(t *testing.T) {
	const mark = "Mark3d0fK7"
	for before := range 4 {
		secret := "\"é\n/"[:before] + mark + "\x00 and more"
		b := []byte(secret)
		asJSON, _ := json.Marshal(b)
		for _, text := range []string{
			secret, fmt.Sprintf("%q", secret), fmt.Sprintf("%x", secret), fmt.Sprintf("%X", secret), hex.EncodeToString(b),
			fmt.Sprint(b), fmt.Sprintf("%#v", b), base64.StdEncoding.EncodeToString(b), base64.RawURLEncoding.EncodeToString(b), string(asJSON),
		} {
			if len(FindMark("before "+text+" after", mark)) == 0 {
				t.Errorf("not found in %s", text)
			}
		}
	}
	if found := FindMark("a text with Mark3d0fK8, [77 97 114] and a long wGFya1234567890", mark); found != nil {
		t.Errorf("found %q", found)
	}
}
