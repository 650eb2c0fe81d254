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
	notInAnchor  = regexp.MustCompile(`[^\pL\pN _-]`)
)

// anchors returns what a link into a document may have after its '#'. GitHub makes these of the headings.
func anchors(text string) (all []string) {
	text = codeBlock.ReplaceAllString(text, "")
	for _, found := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-"))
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

// Released programs, and files that users have copied or installed, name these places. Add those of each new release.
// Go comments and the manual itself need no entry, because a module comes with the manual of its own version.
func TestReleasedLinks(t *testing.T) {
	links := linkChecker{}
	for _, link := range []string{
		"CHANGELOG.md",              // the Debian package's changelog
		"docs/frameworks.md#fiber",  // the advice to a child of Fiber's prefork
		"docs/install.md",           // the systemd unit
		"docs/metrics.md",           // the dashboard for Grafana
		"docs/moving.md",            // the commands import and export
		"docs/operations.md#sizing", // the manifests for Kubernetes
		"docs/reference.md",         // an alert, and the status
		"docs/vendure.md",           // the npm package's README

		"docs/guide.md#changing-the-type-of-a-value", // the status
		"docs/guide.md#protobuf",                     // an error of AllFields
	} {
		links.check(t, "../../a release", link)
	}
}
