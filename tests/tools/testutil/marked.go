package testutil

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
)

// FindMark returns the forms in which a mark occurs in text. The mark is a part of the secret, of
// letters and digits that occur nowhere else. It does not matter what surrounds the mark.
func FindMark(text, mark string) (found []string) {
	plain := strings.ToLower(text)
	for _, form := range []string{mark, hex.EncodeToString([]byte(mark)), bytesOf(mark, "%d"), bytesOf(mark, "0x%x,")} {
		if strings.Contains(plain, strings.ToLower(form)) {
			found = append(found, form)
		}
	}
	// In base64 the mark can start at three different bits.
	for before := range 3 {
		b := base64.RawStdEncoding.EncodeToString(append(make([]byte, before), mark...))
		whole := (before + len(mark)) / 3 * 4 // the rest depends on what follows the mark
		form := b[(before*8+5)/6 : whole]
		if strings.Contains(text, form) || strings.Contains(text, strings.NewReplacer("+", "-", "/", "_").Replace(form)) {
			found = append(found, form)
		}
	}
	return found
}

// bytesOf returns the mark as fmt writes a slice of bytes.
func bytesOf(mark, each string) string {
	list := make([]string, len(mark))
	for i := range mark {
		list[i] = fmt.Sprintf(each, mark[i])
	}
	return strings.Join(list, " ")
}
