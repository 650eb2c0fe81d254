package outbox

import (
	"fmt"
	"strconv"
	"strings"
)

// maxStatement is how many keys or tags one statement records for a rule. With more, it records the whole cache.
const maxStatement = 5000

const tablesSQL = `CREATE SCHEMA IF NOT EXISTS {schema};
CREATE TABLE IF NOT EXISTS {schema}.records (
  cache text,
  id bigint GENERATED ALWAYS AS IDENTITY,
  kind text NOT NULL DEFAULT 'all',
  name text NOT NULL DEFAULT '',
  created timestamptz NOT NULL DEFAULT clock_timestamp(),
  PRIMARY KEY (cache, id)
);
CREATE TABLE IF NOT EXISTS {schema}.followers (
  follower text PRIMARY KEY,
  id bigint GENERATED ALWAYS AS IDENTITY,
  node text NOT NULL,
  caches jsonb NOT NULL,
  expires timestamptz NOT NULL,
  confirmed timestamptz
);
CREATE TABLE IF NOT EXISTS {schema}.rules (rule text PRIMARY KEY, version text NOT NULL);
`

// The function runs with its owner's rights, so that writers need none. A column's text must be the same for all
// writers and drivers. Its type's output function tells that, also for a domain. The last
// statement removes the entries from before the triggers.
const ruleSQL = `
CREATE OR REPLACE FUNCTION {function}() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS {quote}
DECLARE
  names text[];
BEGIN
  IF TG_OP = 'INSERT' THEN
    names := ARRAY(SELECT DISTINCT {name} FROM new_rows r LIMIT {most} + 1);
  ELSIF TG_OP = 'DELETE' THEN
    names := ARRAY(SELECT DISTINCT {name} FROM old_rows r LIMIT {most} + 1);
  ELSIF TG_OP = 'UPDATE' THEN
    names := ARRAY(SELECT {name} FROM old_rows r UNION SELECT {name} FROM new_rows r LIMIT {most} + 1);
  END IF;
  IF TG_OP = 'TRUNCATE' OR cardinality(names) > {most} THEN
    INSERT INTO {schema}.records (cache) VALUES ({cache});
  ELSE
    INSERT INTO {schema}.records (cache, kind, name)
    SELECT {cache}, {kind}, {prefix} || n FROM unnest(names) n WHERE n IS NOT NULL;
  END IF;
  RETURN NULL;
END {quote};
REVOKE ALL ON FUNCTION {function}() FROM PUBLIC;
DO {quote}
DECLARE
  target regclass;
  event text;
  transition text;
BEGIN
  IF {column} <> '' AND NOT EXISTS (
    SELECT FROM pg_attribute JOIN pg_type t ON t.oid = atttypid JOIN pg_proc p ON p.oid = typoutput
    WHERE attrelid = {table text}::regclass AND attname = {column} AND prosrc ~ '^(text|varchar|int[248]|bool|numeric_|uuid_|enum_)out$')
  THEN
    RAISE 'outbox: the table % has no column % of text, varchar, integer, numeric, boolean, uuid or an enum', {table text}, {column};
  END IF;
  FOR target, event, transition IN
    WITH RECURSIVE family (member) AS (
      SELECT {table text}::regclass::oid UNION SELECT inhrelid FROM pg_inherits JOIN family ON inhparent = member)
    SELECT * FROM family, (VALUES
      ('insert', 'REFERENCING NEW TABLE new_rows'),
      ('update', 'REFERENCING OLD TABLE old_rows NEW TABLE new_rows'),
      ('delete', 'REFERENCING OLD TABLE old_rows'),
      ('truncate', '')) events
  LOOP
    EXECUTE format('CREATE OR REPLACE TRIGGER {trigger}_%s AFTER %s ON %s %s EXECUTE FUNCTION %s()',
      event, event, target, transition, {function text});
    EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER {trigger}_%s', target, event);
  END LOOP;
END {quote};
INSERT INTO {schema}.records (cache) VALUES ({cache});
`

// SQL returns the migration that creates the package's tables and the triggers of the rules, for PostgreSQL 14 or
// newer. It leaves the triggers of other rules alone. It may run again, and clears the rules' caches each time.
func (c Config) SQL() (string, error) {
	rules, err := c.expandRules(ruleSQL)
	if err != nil {
		return "", err
	}
	return strings.ReplaceAll(tablesSQL, "{schema}", c.quotedSchema()) + rules, nil
}

// DropSQL returns the migration that removes the triggers of the rules. Run it when no replica has these rules any more.
func (c Config) DropSQL() (string, error) {
	return c.expandRules("DROP FUNCTION IF EXISTS {function}() CASCADE;\n")
}

// expandRules fills in a template once for each rule.
func (c Config) expandRules(template string) (string, error) {
	if err := c.check(); err != nil {
		return "", err
	}
	var script strings.Builder
	for _, rule := range c.Rules {
		kind := kindKey
		name := "r." + quoteName(rule.Key+rule.Tag) + `::text COLLATE "C"` // other collations may take two keys for one
		if rule.Tag != "" {
			kind = kindTag
		} else if rule.All {
			kind, name = kindAll, "''::text"
		}
		quote := "$body"
		for strings.Contains(fmt.Sprint(c.Schema, rule), quote) {
			quote += "_"
		}
		function := c.quotedSchema() + "." + c.functionName(rule)
		script.WriteString(strings.NewReplacer(
			"{schema}", c.quotedSchema(), "{trigger}", c.functionName(rule),
			"{function}", function, "{function text}", quoteText(function),
			"{table}", rule.quotedTable(), "{table text}", quoteText(rule.quotedTable()),
			"{cache}", quoteText(rule.Cache), "{kind}", quoteText(kind), "{prefix}", quoteText(rule.Prefix),
			"{column}", quoteText(rule.Key+rule.Tag), "{name}", name, "{most}", strconv.Itoa(maxStatement), "{quote}", quote+"$",
		).Replace(template))
	}
	return script.String(), nil
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// quoteText returns a literal that does not depend on standard_conforming_strings.
func quoteText(text string) string {
	return "E'" + strings.NewReplacer(`'`, `''`, `\`, `\\`).Replace(text) + "'"
}
