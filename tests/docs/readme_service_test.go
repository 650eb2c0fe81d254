package docs

import (
	"regexp"
	"slices"
	"testing"
)

// The table is generated, and the sentence is not.
func TestReadmeQuotesItsTable(t *testing.T) {
	readme := readText(t, "../../README.md")
	quoted := regexp.MustCompile(`session read takes \*\*(\S+) µs\*\*, against (\S+) µs`).FindStringSubmatch(readme)
	measured := regexp.MustCompile(`\| Session read, 3 replicas \(median µs\) +\| +(\S+) \| +(\S+) \|`).FindStringSubmatch(readme)
	if quoted == nil || measured == nil || !slices.Equal(quoted[1:], measured[1:]) {
		t.Errorf("the first screen says %q, and the table %q", quoted, measured)
	}
}
