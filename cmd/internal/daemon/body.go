package daemon

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/transform"

	"github.com/peercache/peercache/internal/config/typed"
)

// drainLimit is how much of a too long body is still read. Many clients send the whole body
// before they read the answer. Without this they would see a broken connection.
const drainLimit = 16 << 20

// body returns a request's body of up to limit bytes, and takes the memory for it.
func (r *request) body(limit int) ([]byte, error) {
	n := int64(limit)
	if r.ContentLength >= 0 {
		n = min(n, r.ContentLength)
	}
	if err := r.in.take(r.Context(), int(n)); err != nil {
		return nil, err
	}
	var b []byte
	var err error
	if r.ContentLength < 0 {
		b, err = io.ReadAll(io.LimitReader(r.Body, int64(limit)+1))
	} else if r.ContentLength <= int64(limit) {
		b = make([]byte, n) // ReadAll would allocate several times as much
		_, err = io.ReadFull(r.Body, b)
	}
	switch {
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, &problem{status: http.StatusRequestTimeout, Code: "timeout", Message: "the body did not arrive in time"}
	case err != nil:
		return nil, badRequest("the body cannot be read: " + err.Error())
	case r.ContentLength <= int64(limit) && len(b) <= limit:
		return b, nil
	case !strings.EqualFold(r.Header.Get("Expect"), "100-continue"): // such a client waits for the answer first
		_, _ = io.CopyN(io.Discard, r.Body, drainLimit)
	}
	return nil, tooLarge(fmt.Sprintf("the body is over the limit of %d bytes", limit))
}

// jsonBody is body as UTF-8, without a byte order mark.
func (r *request) jsonBody(limit int) ([]byte, error) {
	b, err := r.body(limit)
	if err != nil {
		return nil, err
	}
	if utf8.Valid(b) { // the decoder would copy it
		return bytes.TrimPrefix(b, []byte("\uFEFF")), nil
	}
	b, _, err = transform.Bytes(typed.NewDecoder(), b)
	return b, err
}

// shape counts the commas and the objects of JSON, without decoding it.
func shape(doc []byte) (commas, objects int) {
	quoted := false
	for i := 0; i < len(doc); i++ {
		switch c := doc[i]; {
		case c == '\\':
			i++
		case c == '"':
			quoted = !quoted
		case c == ',' && !quoted:
			commas++
		case c == '{' && !quoted:
			objects++
		}
	}
	return commas, objects
}
