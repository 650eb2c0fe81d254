package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	documentLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	codeBlock    = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	heading      = regexp.MustCompile(`(?m)^#+ (.+)`)
	namedAnchor  = regexp.MustCompile(`<a id="([^"]+)">`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns what a link into a document may have after its '#'. GitHub makes these of the headings.
func anchors(text string) (all []string) {
	text = codeBlock.ReplaceAllString(text, "")
	for _, found := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
	}
	for _, found := range namedAnchor.FindAllStringSubmatch(text, -1) {
		all = append(all, found[1])
	}
	return all
}

// linkChecker has the anchors of the documents that it has read, by their paths.
type linkChecker map[string][]string

// check reports a link of a document that leads to no file, or to no anchor of a document.
func (c linkChecker) check(t *testing.T, document, link string) {
	t.Helper()
	name, anchor, _ := strings.Cut(link, "#")
	file := document
	if name != "" {
		file = filepath.Join(filepath.Dir(document), name)
	}
	if _, err := os.Stat(file); err != nil {
		t.Errorf("%s has a link to %s, which is not there", document, name)
		return
	}
	if anchor == "" || filepath.Ext(file) != ".md" {
		return
	}
	if c[file] == nil {
		c[file] = anchors(readText(t, file))
	}
	if !slices.Contains(c[file], anchor) {
		t.Errorf("%s has a link to %s, but that page has no such heading", document, link)
	}
}

// Every link from a document into the repository leads somewhere.
func TestDocumentLinks(t *testing.T) {
	links := linkChecker{}
	for _, document := range allDocuments(t) {
		for _, found := range documentLink.FindAllStringSubmatch(codeBlock.ReplaceAllString(readText(t, document), ""), -1) {
			if !strings.Contains(found[1], "://") {
				links.check(t, document, found[1])
			}
		}
	}
}

// Users have copies of released dashboards, manifests, packages and their comments, which link to these places.
// Add those of each new release, and remove none.
func TestReleasedLinks(t *testing.T) {
	links := linkChecker{}
	for _, link := range []string{
		// v0.1.0
		"README.md#configuration",
		"docs/guide.md#counters-and-rate-limits",
		"docs/metrics.md",
		"docs/operations.md#demo-node-a-node-as-a-process",
		"docs/operations.md#kubernetes",
		"docs/operations.md#the-fence",
		"docs/promises.md",
		// v0.2.0
		"docs/operations.md#commands-for-a-cache",
		"docs/operations.md#peercache-a-node-for-redis-clients",
		"docs/redis.md",
		"docs/vendure.md",
		// v0.3.0 and v0.4.0
		"docs/guarantees.md",
		"docs/install.md",
		"docs/moving.md",
		"docs/operations.md#sizing",
		"docs/reference.md",
		"docs/restart.md",
		"docs/sessions.md",
		// v0.5.0
		"docs/operations.md#quorum",
		"docs/troubleshooting.md#a-node-is-full",
		"docs/troubleshooting.md#conditions",
		// v0.6.0
		"docs/frameworks.md#fiber",
		"docs/messages.md",
	} {
		links.check(t, "../../a release", link)
	}
}
