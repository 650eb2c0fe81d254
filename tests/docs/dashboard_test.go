package docs

import (
	"regexp"
	"strings"
	"testing"
)

// Without Allow, a dashboard answers only on its default port. The examples must keep the application off that port,
// because a plain proxy_pass of nginx looks like a direct request from loopback.
func TestDashboardHasALoopbackPortOfItsOwn(t *testing.T) {
	ownPort := regexp.MustCompile(`Listen\w*\(("tcp", )?"localhost:7948"`)
	shared := regexp.MustCompile(`http\.Handle\(|Handle\("/",`)
	shown := 0
	for _, path := range append(allDocuments(t), "../../dashboard/dashboard.go", "../../dashboard/example_test.go") {
		for _, code := range functionStart.Split(readText(t, path), -1) {
			if !strings.Contains(code, "dashboard.New(") || strings.Contains(code, "Allow:") {
				continue
			}
			shown++
			if !ownPort.MatchString(code) || shared.MatchString(code) {
				t.Errorf("%s serves the dashboard where a proxy may reach it:\n%s", path, code)
			}
		}
	}
	if shown < 3 {
		t.Errorf("%d examples mount the dashboard, want the manual's, the package's and ExampleNew", shown)
	}
}
