package docs

import (
	"regexp"
	"strings"
	"testing"
)

func TestWorkflowsRunEveryJob(t *testing.T) {
	for _, c := range []struct{ workflow, source, list string }{
		{"test.yaml", ".ci/run", `all_jobs=\((.+)\)`},
		{"nightly.yaml", "Makefile", `NIGHTLY = (.+)`},
	} {
		jobs := regexp.MustCompile(c.list).FindStringSubmatch(readText(t, "../../"+c.source))
		if jobs == nil {
			t.Fatalf("%s lists no jobs", c.source)
		}
		want := "job: [" + strings.ReplaceAll(jobs[1], " ", ", ") + "]"
		if !strings.Contains(readText(t, "../../.github/workflows/"+c.workflow), want) {
			t.Errorf("%s lacks %q", c.workflow, want)
		}
	}
}
