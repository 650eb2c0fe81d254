package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// screen prints what happens, in columns. Only one goroutine may use it.
type screen struct {
	w       io.Writer
	colours bool
	watched bool // somebody sits at a terminal
	steps   int
}

func newScreen(w io.Writer, colours bool) *screen { return &screen{w: w, colours: colours} }

// wantsColours reports whether a file is a terminal that wants colours (https://no-color.org).
func wantsColours(f *os.File) bool {
	return isTerminal(f) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb"
}

func isTerminal(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0
}

const (
	bold  = "1"
	dim   = "2"
	red   = "31"
	green = "32"
	cyan  = "36"
)

func (s *screen) in(colour, text string) string {
	if !s.colours || text == "" {
		return text
	}
	return "\x1b[" + colour + "m" + text + "\x1b[0m"
}

func (s *screen) print(text string) {
	fmt.Fprintln(s.w, strings.TrimRight(text, " "))
}

func (s *screen) title(text string) { s.print("\n" + s.in(bold, text)) }

// step prints the title of the next step.
func (s *screen) step(text string) {
	s.steps++
	s.title(fmt.Sprintf("%2d  %s", s.steps, text))
}

// line prints what was done on which node, the answer, and how long it took.
func (s *screen) line(node, did, answer string, took time.Duration) {
	s.print(fmt.Sprintf("    %s  %-32s  %s  %s",
		s.in(cyan, fmt.Sprintf("%-2s", node)), did, s.in(green, fmt.Sprintf("%-40s", answer)), s.in(dim, fmt.Sprintf("%8s", duration(took)))))
}

// text prints a line of text.
func (s *screen) text(text string) { s.print("    " + text) }

func (s *screen) failed(err error) { s.print("\n" + s.in(red, "FAILED: "+err.Error())) }

func (s *screen) passed(text string) { s.print("\n" + s.in(green, text)) }

// duration writes a duration with about three digits.
func duration(d time.Duration) string {
	switch {
	case d >= time.Second:
		return fmt.Sprintf("%.2f s", d.Seconds())
	case d >= 10*time.Millisecond:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	}
	return fmt.Sprintf("%.2f ms", d.Seconds()*1e3)
}

// number writes an integer with commas between thousands.
func number(n int) string {
	text := fmt.Sprint(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
