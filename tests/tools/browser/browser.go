// Package browser drives Chromium in tests. It speaks the DevTools protocol over two pipes, so it
// needs no other module.
package browser

import (
	"bufio"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// programs are the names that Chromium has on PATH.
var programs = []string{"chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome"}

// Browser is Chromium with one page. Only the test's goroutine may use it.
type Browser struct {
	t       testing.TB
	in, out *os.File
	answers *bufio.Reader // of out
	session string
	id      int

	problems, requests []string // see Seen
}

// callTimeout bounds one call of the browser.
const callTimeout = time.Minute

// Start starts Chromium without a window. It ends with the test. Without Chromium on PATH the test
// is skipped.
func Start(t testing.TB) *Browser {
	t.Helper()
	program := ""
	for _, name := range programs {
		if path, err := exec.LookPath(name); err == nil {
			program = path
			break
		}
	}
	if program == "" {
		t.Skipf("no Chromium on PATH: want one of %s", strings.Join(programs, ", "))
	}
	args := []string{
		"--headless", "--remote-debugging-pipe", "--user-data-dir=" + t.TempDir(), "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--hide-scrollbars",
		"--no-proxy-server", "--host-resolver-rules=MAP shop.test 127.0.0.1", // a site without HTTPS, which unlike localhost is not trusted
	}
	if os.Geteuid() == 0 { // Chromium refuses to start otherwise
		args = append(args, "--no-sandbox")
	}
	cmd := exec.Command(program, args...)
	theirIn, in, err1 := os.Pipe()
	out, theirOut, err2 := os.Pipe()
	cmd.ExtraFiles = []*os.File{theirIn, theirOut} // 3 and 4, where Chromium expects them
	if err := errors.Join(err1, err2, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	_, _ = theirIn.Close(), theirOut.Close()
	t.Cleanup(func() {
		_, _ = in.Close(), out.Close() // Chromium ends then
		defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait()
	})
	b := &Browser{t: t, in: in, out: out, answers: bufio.NewReader(out)}
	var page struct{ TargetID, SessionID string }
	b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &page)
	b.call("Target.attachToTarget", map[string]any{"targetId": page.TargetID, "flatten": true}, &page)
	b.session = page.SessionID
	for _, domain := range []string{"Page", "Runtime", "Log", "Network"} {
		b.call(domain+".enable", nil, nil)
	}
	return b
}

// call makes a call of the DevTools protocol.
func (b *Browser) call(method string, params map[string]any, into any) {
	b.t.Helper()
	if err := b.try(method, params, into); err != nil {
		b.t.Fatalf("%s: %v", method, err)
	}
}

// try makes a call, and notes the events that come before its answer.
func (b *Browser) try(method string, params map[string]any, into any) error {
	b.id++
	call := map[string]any{"id": b.id, "method": method, "params": params}
	if b.session != "" {
		call["sessionId"] = b.session
	}
	text, err := json.Marshal(call)
	if err != nil {
		return err
	}
	if _, err := b.in.Write(append(text, 0)); err != nil {
		return err
	}
	_ = b.out.SetReadDeadline(time.Now().Add(callTimeout)) // pipes have deadlines
	for {
		text, err := b.answers.ReadBytes(0)
		if err != nil {
			return err
		}
		var m struct {
			ID             int
			Method         string
			Params, Result json.RawMessage
			Error          *struct{ Message string }
		}
		if err := json.Unmarshal(text[:len(text)-1], &m); err != nil {
			return err
		}
		switch {
		case m.ID == 0:
			b.note(m.Method, m.Params)
		case m.Error != nil:
			return errors.New(m.Error.Message)
		case into == nil:
			return nil
		default:
			return json.Unmarshal(m.Result, into)
		}
	}
}

func (b *Browser) note(event string, params json.RawMessage) {
	var p struct {
		Request          struct{ URL string }
		Entry            struct{ Level, Text, URL string }
		ExceptionDetails struct {
			Text      string
			Exception struct{ Description string }
		}
	}
	_ = json.Unmarshal(params, &p) // other events have other fields
	switch {
	case event == "Network.requestWillBeSent":
		b.requests = append(b.requests, p.Request.URL)
	case event == "Runtime.exceptionThrown":
		b.problems = append(b.problems, p.ExceptionDetails.Text+" "+p.ExceptionDetails.Exception.Description)
	case event == "Log.entryAdded" && p.Entry.Level == "error":
		b.problems = append(b.problems, p.Entry.Text+" "+p.Entry.URL)
	}
}

// Seen returns what the page has done so far. Problems are errors of scripts, and what the security
// policy has refused. Requests are addresses.
func (b *Browser) Seen() (problems, requests []string) {
	b.t.Helper()
	b.Eval("0", nil) // its answer comes after the events until now
	return b.problems, b.requests
}

// Open opens a page.
func (b *Browser) Open(url string) {
	b.t.Helper()
	var r struct{ ErrorText string }
	b.call("Page.navigate", map[string]any{"url": url}, &r)
	if r.ErrorText != "" {
		b.t.Fatalf("opening %s: %s", url, r.ErrorText)
	}
}

// Eval returns the value of a JavaScript expression, or of its promise, in into.
func (b *Browser) Eval(expression string, into any) {
	b.t.Helper()
	if err := b.eval(expression, into); err != nil {
		b.t.Fatalf("%s: %v", expression, err)
	}
}

func (b *Browser) eval(expression string, into any) error {
	var r struct {
		Result           struct{ Value json.RawMessage }
		ExceptionDetails *struct {
			Exception struct{ Description string }
		}
	}
	err := b.try("Runtime.evaluate", map[string]any{"expression": expression, "awaitPromise": true, "returnByValue": true, "userGesture": true}, &r)
	switch {
	case err != nil:
		return err
	case r.ExceptionDetails != nil:
		return errors.New(r.ExceptionDetails.Exception.Description)
	case into == nil:
		return nil
	}
	return json.Unmarshal(r.Result.Value, into)
}

// Await waits until a JavaScript expression is true, and returns how long that took.
func (b *Browser) Await(atMost time.Duration, expression string) time.Duration {
	b.t.Helper()
	begin := time.Now()
	for {
		var yes bool
		err := b.eval("!!("+expression+")", &yes)
		took := time.Since(begin)
		if yes {
			return took
		}
		if took > atMost {
			b.t.Fatalf("not true within %v: %s (%v)", atMost, expression, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// Key presses "Tab", "Enter" or the key of a character.
func (b *Browser) Key(key string) {
	b.t.Helper()
	down := map[string]any{"type": "keyDown", "key": key, "text": key}
	switch key {
	case "Tab":
		down["windowsVirtualKeyCode"], down["text"] = 9, ""
	case "Enter":
		down["windowsVirtualKeyCode"], down["text"] = 13, "\r"
	}
	b.call("Input.dispatchKeyEvent", down, nil)
	b.call("Input.dispatchKeyEvent", map[string]any{"type": "keyUp", "key": key}, nil)
}

// Look sets the width of the page in pixels, and whether the reader wants it dark.
func (b *Browser) Look(width int, dark bool) {
	b.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	b.call("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 600}, nil)
	b.call("Emulation.setEmulatedMedia", map[string]any{"features": []any{map[string]string{"name": "prefers-color-scheme", "value": scheme}}}, nil)
}

// Screenshot writes the whole page to a PNG file.
func (b *Browser) Screenshot(path string) {
	b.t.Helper()
	var r struct{ Data []byte }
	b.call("Page.captureScreenshot", map[string]any{"captureBeyondViewport": true}, &r)
	if err := os.WriteFile(path, r.Data, 0o644); err != nil {
		b.t.Fatal(err)
	}
}
