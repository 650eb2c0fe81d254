//go:build long

package roster

import (
	"testing"
	"time"
)

// Under load each ping is also sent on a lane, and its copy on the main connection is answered late.
func TestSecondAnswersShowNoSlowLink(t *testing.T) {
	d := newDetector()
	answerLate := func(first time.Duration) {
		for i := range time.Duration(slowLinkFrom) {
			d.quorum.Answered(first+time.Second, 'b', first+i)
		}
	}
	d.quorum.Answered(t0+time.Second, 'b', t0+time.Second)
	answerLate(t0 + 1)
	if d.Dialing('b', true) {
		t.Error("answers that a timely one has overtaken delay the drop of the member")
	}
	answerLate(t0 + 2*time.Second)
	if !d.Dialing('b', true) {
		t.Error("late answers do not show a slow link")
	}
}
