package daemon

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// splitPath returns the unescaped segments of a request's path.
//
// It splits the path before it unescapes it. So a key may have any byte: a '/' in it is
// written %2F, and "." and ".." have no meaning. http.ServeMux cannot do that, since it
// cleans paths and redirects.
func splitPath(u *url.URL) ([]string, error) {
	raw := u.RawPath // the path as it was sent
	if raw == "" {   // then the default escaping gives the same
		raw = u.EscapedPath()
	}
	if !strings.HasPrefix(raw, "/") {
		return nil, errNoSuchPath
	}
	segments := strings.Split(raw[1:], "/")
	for i, s := range segments {
		var err error
		if segments[i], err = url.PathUnescape(s); err != nil { // not on a server, which has already unescaped it
			return nil, badRequest("the path is not escaped correctly: " + err.Error())
		}
	}
	return segments, nil
}

// handler answers a request, or returns an error.
type handler func(a *api, w http.ResponseWriter, r *request) error

// showPage answers the requests of the page, and the one for the page itself.
var showPage = show(func(a *api) any { return a.page })

// routes has the handlers of all paths, by method. A part in braces is variable, and must not be
// empty. HEAD is the same as GET.
var routes = map[string]map[string]handler{
	"":                       {http.MethodGet: showPage},
	"state":                  {http.MethodGet: showPage},
	"status":                 {http.MethodGet: showPage},
	"verdict":                {http.MethodGet: showPage},
	"find":                   {http.MethodPost: showPage},
	"delete":                 {http.MethodPost: showPage},
	"healthz":                {http.MethodGet: show(func(*api) any { return map[string]string{"status": "ok"} })},
	"readyz":                 {http.MethodGet: (*api).ready},
	"metrics":                {http.MethodGet: show(func(a *api) any { return a.figures })},
	"v1/members":             {http.MethodGet: show(func(a *api) any { return a.node.Members() })},
	"v1/stats":               {http.MethodGet: show(func(a *api) any { return a.node.Stats() })},
	"v1/where":               {http.MethodGet: (*api).where},
	"v1/sessions":            {http.MethodPut: (*api).putSession, http.MethodDelete: (*api).clearSessions},
	"v1/sessions/{token}":    {http.MethodGet: (*api).getSession, http.MethodDelete: (*api).deleteSession},
	"v1/caches/{name}":       {http.MethodPost: (*api).getMany, http.MethodDelete: (*api).clearCache},
	"v1/caches/{name}/{key}": {http.MethodPut: (*api).put, http.MethodGet: (*api).get, http.MethodDelete: (*api).delete},
}

// find returns the handlers of a path and its variable parts.
func find(segments []string) (map[string]handler, []string, error) {
	for path, handlers := range routes {
		if args, ok := match(strings.Split(path, "/"), segments); ok {
			if slices.Contains(args, "") { // an empty key must not mean the whole cache
				return nil, nil, badRequest("a part of the path is empty: want /" + path)
			}
			return handlers, args, nil
		}
	}
	return nil, nil, errNoSuchPath
}

func match(path, segments []string) (args []string, ok bool) {
	if len(path) != len(segments) {
		return nil, false
	}
	for i, part := range path {
		if strings.HasPrefix(part, "{") {
			args = append(args, segments[i])
		} else if part != segments[i] {
			return nil, false
		}
	}
	return args, true
}
