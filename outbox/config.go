package outbox

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"unicode/utf8"
)

// Config says what to follow. Use the same one for the migration and for Follow.
type Config struct {
	Rules []Rule
	// Schema holds the package's own tables and functions. Clusters that share a database
	// need one each. Default "peercache_outbox".
	Schema string
	// Logger is told of failures and delays. Default: slog.Default().
	Logger *slog.Logger
}

// Rule says what a changed row removes from a cache. Set exactly one of Key, KeyColumns, Tag and All.
// Names are quoted, so their case matters, and a dot is a part of the name.
type Rule struct {
	Schema string // the table's schema; default: the connection's search path
	Table  string
	Cache  string // the cache's name
	Key    string // the column whose text is the key to delete; a NULL deletes nothing
	Tag    string // the column whose text is the tag to invalidate; a NULL invalidates nothing
	Prefix string // put before the column's text to form the key or tag
	All    bool   // any change clears the cache
	// KeyColumns names the columns for a local cache's struct key, in any order, such as "tenant_id, id".
	// They must have the names of its fields, apart from case and underscores. A NULL names no key.
	KeyColumns string
}

const (
	maxIdentifier = 63 // PostgreSQL truncates longer identifiers
	maxCacheName  = 255
	maxPrefix     = 1024
)

func (c Config) check() error {
	if len(c.Rules) == 0 {
		return errors.New("outbox: Config.Rules is empty")
	}
	if err := checkText("outbox: Config.Schema", c.Schema, 0, maxIdentifier); err != nil {
		return err
	}
	for i, rule := range c.Rules {
		if err := rule.check(); err != nil {
			return fmt.Errorf("outbox: Rules[%d]: %w", i, err)
		}
	}
	return nil
}

func (r Rule) check() error {
	if r.KeyColumns != "" {
		return r.checkKeyColumns()
	}
	if r.All && r.Key+r.Tag+r.Prefix != "" {
		return errors.New("a rule with All takes no Key, Tag or Prefix")
	}
	if !r.All && (r.Key == "") == (r.Tag == "") {
		return errors.New("set exactly one of Key, Tag and All")
	}
	return cmp.Or(
		checkText("Schema", r.Schema, 0, maxIdentifier),
		checkText("Table", r.Table, 1, maxIdentifier),
		checkText("Cache", r.Cache, 1, maxCacheName),
		checkText("Key", r.Key, 0, maxIdentifier),
		checkText("Tag", r.Tag, 0, maxIdentifier),
		checkText("Prefix", r.Prefix, 0, maxPrefix),
	)
}

func (r Rule) checkKeyColumns() error {
	if r.All || r.Key+r.Tag != "" {
		return errors.New("a rule with KeyColumns takes no Key, Tag or All")
	}
	columns := r.columns()
	for i, column := range columns {
		if err := checkText("each of KeyColumns", column, 1, maxIdentifier); err != nil {
			return err
		}
		if i > 0 && fieldName(column) == fieldName(columns[i-1]) {
			return fmt.Errorf("KeyColumns has %q and %q, which name the same field", columns[i-1], column)
		}
	}
	r.Key, r.KeyColumns = columns[0], ""
	return r.check()
}

// columns returns the columns that form the rule's key or tag, in the order in which package local writes a struct's fields.
func (r Rule) columns() []string {
	if r.All {
		return nil
	}
	if r.KeyColumns == "" {
		return []string{r.Key + r.Tag}
	}
	columns := strings.Split(r.KeyColumns, ",")
	for i, column := range columns {
		columns[i] = strings.TrimSpace(column)
	}
	slices.SortFunc(columns, func(a, b string) int { return cmp.Compare(fieldName(a), fieldName(b)) })
	return columns
}

func fieldName(column string) string { return strings.ToLower(strings.ReplaceAll(column, "_", "")) }

func checkText(field, text string, least, most int) error {
	if len(text) < least || len(text) > most || !utf8.ValidString(text) || strings.Contains(text, "\x00") {
		return fmt.Errorf("%s must be %d to %d bytes of UTF-8 without NUL", field, least, most)
	}
	return nil
}

func (c Config) quotedSchema() string { return quoteName(cmp.Or(c.Schema, "peercache_outbox")) }

func (r Rule) quotedTable() string {
	if r.Schema == "" {
		return quoteName(r.Table)
	}
	return quoteName(r.Schema) + "." + quoteName(r.Table)
}

// functionName names a rule's function, and begins the names of its triggers. It is a hash of the rule, so the rules of
// two releases stand side by side. Users' databases have these names, so they must not change.
func (c Config) functionName(r Rule) string {
	parts := []string{c.quotedSchema(), r.quotedTable(), r.Cache, r.Key, r.Tag, r.Prefix}
	if r.KeyColumns != "" {
		parts = append(parts, r.columns()...)
	}
	hash := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return fmt.Sprintf("peercache_v1_%x", hash[:8])
}

// rowFunctionName returns the name of a rule's row-level function and trigger. It must not begin with functionName,
// because followers find the statement-level triggers by that prefix.
func (c Config) rowFunctionName(r Rule) string {
	return strings.Replace(c.functionName(r), "_v1_", "_row_v1_", 1)
}
