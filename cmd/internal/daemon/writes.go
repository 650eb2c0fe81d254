package daemon

import (
	"bytes"
	"net/http"
	"net/url"
	"strings"
)

// checkWrite refuses a PUT or DELETE with a part that its handler would ignore. The client may have meant that part to
// choose some keys, or to end a value, and the write would then do more than it should. The errors do not quote the
// query, which may be a token or the rest of a key.
func checkWrite(r *request, path []string) error {
	for _, header := range []string{"If-Match", "If-None-Match", "Content-Range"} {
		if r.Header.Get(header) != "" {
			return badRequest("the header " + header + " is not supported: a write is unconditional, and takes the whole value")
		}
	}
	isPut, route := r.Method == http.MethodPut, path[1]
	query, err := url.ParseQuery(r.URL.RawQuery)
	if isPut && route == "caches" {
		for name := range query {
			if !strings.EqualFold(name, "ttl") {
				return badRequest("the only parameter of this request is ttl, like ?ttl=30s; a '?' in a key is written %3F")
			}
		}
		return nil // ttlOf reports a malformed query
	}
	hasQuery := err != nil || len(query) > 0
	switch {
	case !isPut && route == "sessions" && len(r.args) == 0 && (hasQuery || r.hasBody()):
		return badRequest("this request deletes all sessions, and takes no parameter or body: for one session, use DELETE /v1/sessions/{token}")
	case !isPut && route == "caches" && len(r.args) == 1 && (hasQuery || r.hasBody()):
		return badRequest("this request empties the cache, and takes no parameter or body: for one key, use DELETE /v1/caches/{cache}/{key}")
	case hasQuery:
		return badRequest("this request takes no parameter; a '?' in a key or token is written %3F")
	}
	return nil
}

// hasBody consumes the body, and reports whether it may say anything. Some clients send {} for no body.
func (r *request) hasBody() bool {
	if r.ContentLength == 0 {
		return false
	}
	const longestEmpty = 64
	body, err := r.body(longestEmpty)
	return err != nil || len(bytes.Trim(body, "{} \t\r\n")) > 0
}
