package dashboard

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"net/http"
	"strings"
	"time"
)

//go:embed page
var pageFiles embed.FS

// scripts are the parts of the page's script, in order.
var scripts = []string{"dom.js", "ring.js", "charts.js", "lists.js", "caches.js", "keys.js", "live.js"}

// page is one document with its style and script inside. It has no data: the script gets that. So
// a server may give the page to everybody, and ask for a token only for the rest.
type page struct {
	text   []byte
	policy string
	tag    string
}

var thePage = newPage()

func newPage() *page {
	style, script := pageFile("page.css"), ""
	for _, name := range scripts {
		script += pageFile(name)
	}
	text := strings.Replace(pageFile("page.html"), "/* page.css */", style, 1)
	text = strings.Replace(text, "/* page.js */", script, 1)
	return &page{
		text: []byte(text),
		// The browser runs no other script, and asks no other host for anything.
		policy: "default-src 'none'; connect-src 'self'; img-src data:; style-src '" + hash(style) + "'; script-src '" + hash(script) +
			"'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
		tag: `"` + hash(text) + `"`,
	}
}

func pageFile(name string) string {
	b, err := pageFiles.ReadFile("page/" + name)
	if err != nil { // it is not in the binary
		panic(err)
	}
	return string(b)
}

// hash reads CRLF as LF, as a browser does. A checkout on Windows may have it.
func hash(text string) string {
	sum := sha256.Sum256([]byte(strings.ReplaceAll(text, "\r\n", "\n")))
	return "sha256-" + base64.StdEncoding.EncodeToString(sum[:])
}

func servePage(w http.ResponseWriter, r *http.Request) (any, error) {
	h := w.Header()
	h.Set("Cache-Control", "no-cache") // ask each time whether it has changed
	h.Set("Etag", thePage.tag)
	h.Set("Content-Type", "text/html; charset=utf-8")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(thePage.text))
	return nil, nil
}
