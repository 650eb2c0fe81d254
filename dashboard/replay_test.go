//go:build long

package dashboard

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/peercache/peercache/tests/tools/harness"
	"github.com/peercache/peercache/tests/tools/slow"
)

// A recording has the states that dashboards had in virtual time, so that a browser can show them later without the waits.
type recording struct {
	*testing.T
	frames []frame
}

// frame is a state, and what a section of the page must say about it.
type frame struct {
	state, verdict []byte
	section        string
	want, not      string // regular expressions; not may be empty
}

func (f *frame) check(t *testing.T, text string) {
	t.Helper()
	if !regexp.MustCompile("(?s)" + f.want).MatchString(text) {
		t.Errorf("%s lacks %q:\n%s", f.section, f.want, text)
	}
	if f.not != "" && regexp.MustCompile("(?s)"+f.not).MatchString(text) {
		t.Errorf("%s has %q:\n%s", f.section, f.not, text)
	}
}

// expect checks a section of the text for a terminal now, and of the page later.
func (r *recording) expect(d *dashboard, section, want, not string) {
	r.Helper()
	s := d.state(0)
	encoded, err := json.Marshal(s)
	r.must(err)
	f := frame{encoded, []byte(text(r, browse(d, http.MethodGet, "/verdict", ""))), section, want, not}
	f.check(r.T, s.textOf(section))
	r.frames = append(r.frames, f)
}

func (r *recording) must(errs ...error) {
	r.Helper()
	if err := cmp.Or(errs...); err != nil {
		r.Fatal(err)
	}
}

// replay plays scenarios in virtual time, and then shows all their frames in one browser.
func replay(t *testing.T, scenarios map[string]func(*recording)) {
	recorded := make(map[string][]frame)
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			harness.InBubble(t, func(t *testing.T) {
				r := &recording{T: t}
				scenario(r)
				recorded[name] = r.frames
			})
		})
	}
	t.Run("browser", func(t *testing.T) {
		slow.Programs(t)
		var shown atomic.Pointer[frame]
		b, server := openPage(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/" {
				_, _ = servePage(w, r)
			} else if f := shown.Load(); f != nil && r.URL.Path == "/verdict" {
				_, _ = w.Write(f.verdict)
			} else if f != nil {
				_, _ = w.Write(f.state)
			}
		}))
		b.Look(1280, false)
		for name, frames := range recorded {
			for i, f := range frames {
				shown.Store(&f)
				id := fmt.Sprint(strings.ReplaceAll(name, " ", "-"), "-", i)
				b.Open(server.URL + "/?" + id)
				awaitText(b, "#contact", "live")
				var text string
				b.Eval(fmt.Sprintf(`document.querySelector(%q).innerText`, f.section), &text)
				f.check(t, text)
				if f.section == "title" { // a tab in the background takes it from the verdict
					b.Eval(`Object.defineProperty(document, 'hidden', { value: true }); document.title = ''; document.dispatchEvent(new Event('visibilitychange'))`, nil)
					b.Await(time.Minute, `document.title !== ''`)
					b.Eval(`document.title`, &text)
					f.check(t, text)
				}
				if *screenshots != "" {
					b.Screenshot(filepath.Join(*screenshots, id+".png"))
				}
			}
		}
		if problems, _ := b.Seen(); len(problems) > 0 {
			t.Errorf("the browser complains: %q", problems)
		}
	})
}
