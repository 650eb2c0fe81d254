package docs

import (
	"strings"
	"testing"
)

const sessionsService = "../../examples/sessions/main.go"

func TestSessionsPageHasTheServicesCode(t *testing.T) {
	_, rest, _ := strings.Cut(readText(t, "../../docs/sessions.md"), "```go\n")
	code, _, found := strings.Cut(rest, "```")
	if !found || !strings.Contains(readText(t, sessionsService), code) {
		t.Errorf("%s lacks\n%s", sessionsService, code)
	}
}
