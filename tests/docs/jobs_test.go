package docs

import (
	"regexp"
	"strings"
	"testing"
)

func TestWorkflowsRunEveryJob(t *testing.T) {
	for _, c := range []struct{ workflow, source string }{
		{"test.yaml", ".ci/run"},
		{"nightly.yaml", ".ci/nightly"},
	} {
		jobs := regexp.MustCompile(`all_jobs=\((.+)\)`).FindStringSubmatch(readText(t, "../../"+c.source))
		if jobs == nil {
			t.Fatalf("%s lists no jobs", c.source)
		}
		want := "job: [" + strings.ReplaceAll(jobs[1], " ", ", ") + "]"
		if !strings.Contains(readText(t, "../../.github/workflows/"+c.workflow), want) {
			t.Errorf("%s lacks %q", c.workflow, want)
		}
	}
}

func TestHelpListsEveryTarget(t *testing.T) {
	for _, rule := range regexp.MustCompile(`(?m)^[^\s#.][^=\n]*:([^=\n].*)?$`).FindAllString(readText(t, "../../Makefile"), -1) {
		if !strings.Contains(rule, " ## ") {
			t.Errorf("make help lacks %q", rule)
		}
	}
}
