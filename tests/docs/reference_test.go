package docs

import (
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/peercache/peercache/cluster"
	"github.com/peercache/peercache/local"
)

// The reference's tables have one row for each field of Config and of Options, and none for anything else.
func TestReferenceListsAllSettings(t *testing.T) {
	page := readText(t, "../../docs/reference.md")
	for column, settings := range map[string]reflect.Type{
		"`Config`":  reflect.TypeFor[cluster.Config](),
		"`Options`": reflect.TypeFor[cluster.Options[any]](),

		"`local.Options`": reflect.TypeFor[local.Options[int, any]](),
	} {
		rows := countNames(page, column)
		for i := range settings.NumField() {
			field := settings.Field(i)
			if !field.IsExported() {
				continue
			}
			if rows[field.Name] != 1 {
				t.Errorf("the reference has %d rows for the field %s of %s, want 1", rows[field.Name], field.Name, column)
			}
			delete(rows, field.Name)
		}
		for name := range rows {
			t.Errorf("the reference has a row for %s, which is no field of %s", name, column)
		}
	}
}

var quotedName = regexp.MustCompile("`(\\w+)`")

// countNames counts the names in the first column of all tables in which that column has the given title.
func countNames(page, title string) map[string]int {
	counts := make(map[string]int)
	for paragraph := range strings.SplitSeq(page, "\n\n") {
		if !strings.HasPrefix(paragraph, "| "+title+" |") {
			continue
		}
		_, rows, _ := strings.Cut(paragraph, "\n")
		for row := range strings.Lines(rows) {
			firstCell, _, _ := strings.Cut(strings.TrimPrefix(row, "|"), "|")
			for _, found := range quotedName.FindAllStringSubmatch(firstCell, -1) {
				counts[found[1]]++
			}
		}
	}
	return counts
}
