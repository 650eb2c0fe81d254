package jsonvalue

import (
	"fmt"
	"strings"
)

// refusal says why a part of a value cannot be stored.
type refusal struct {
	path       string // from the whole value to the part, like ".Items[].Price"
	why        string
	unreadable bool // the part's own type cannot decode it
}

func refuse(format string, args ...any) *refusal { return &refusal{why: fmt.Sprintf(format, args...)} }

func tooDeep() *refusal {
	return refuse("contains itself, or is nested more than %d levels deep", maxNesting)
}

const maxPath = 200

// in returns the refusal for the value that has the part. A long path loses its end.
func (r *refusal) in(step string) *refusal {
	if r.path = step + r.path; len(r.path) > maxPath {
		r.path = strings.ToValidUTF8(r.path[:maxPath], "") + "…"
	}
	return r
}

func (r *refusal) Error() string {
	switch {
	case r.path == "":
		return "it " + r.why
	case r.path[0] == '.':
		return "field " + r.path[1:] + " " + r.why
	}
	return "element " + r.path + " " + r.why
}
