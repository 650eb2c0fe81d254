package layout

import (
	"strings"
)

func places(texts ...string) Layout {
	var all []Pattern
	for _, text := range texts {
		prefix, cache, _ := strings.Cut(text, "=")
		all = append(all, Pattern{Place: Place{Prefix: Text(prefix), Cache: Text(cache)}})
	}
	return New(all)
}
