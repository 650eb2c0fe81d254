package outbox

import (
	"fmt"
	"strconv"
	"strings"
)

// maxStatement is how many keys or tags one statement records for a rule. With more, it records the whole cache.
// In a partitioned table, the limit is on the rows of one transaction.
const maxStatement = 5000

// scriptSQL is the template for both SQL and DropSQL. Its steps list the tables to lock, and the statements that need these locks.
//
// Writers queue behind a lock that is only requested. So all requests of an attempt share one short deadline, which
// comes before PostgreSQL looks for a deadlock and aborts a writer. A failed attempt gives its locks back, and the next
// begins with the table that was busy. A weaker lock is taken first, which blocks no writer and waits until autovacuum yields.
const scriptSQL = `DO {script quote}
DECLARE
  own_timeout text := current_setting('lock_timeout');
  deadlock_ms int := extract(epoch FROM current_setting('deadlock_timeout')::interval) * 1000;
  begun timestamptz := clock_timestamp();
  deadline timestamptz;
  busy regclass[] := '{}';
  tables regclass[];
  statements text[];
  fits text[];
  family oid[];
  is_partitioned bool;
  table_owner regrole;
  target regclass;
  event text;
  clause text;
  statement text;
BEGIN
LOOP
BEGIN
tables := '{}';
statements := '{}';
PERFORM set_config('lock_timeout', (2 * deadlock_ms)::text, true);
PERFORM pg_advisory_xact_lock(1885693298, 1);
{steps}
tables := ARRAY(SELECT t FROM unnest(tables) WITH ORDINALITY u (t, n) WHERE t NOT IN (SELECT ftrelid FROM pg_foreign_table)
  GROUP BY t ORDER BY array_position(busy, t), min(n));
FOREACH target IN ARRAY tables LOOP
  EXECUTE format('LOCK ONLY %s IN SHARE UPDATE EXCLUSIVE MODE', target);
END LOOP;
deadline := clock_timestamp() + least(200, deadlock_ms / 2) * interval '1 ms';
FOREACH target IN ARRAY tables LOOP
  PERFORM set_config('lock_timeout', greatest(1, extract(epoch FROM deadline - clock_timestamp()) * 1000)::int::text, true);
  EXECUTE format('LOCK ONLY %s IN {lock} MODE', target);
END LOOP;
FOREACH statement IN ARRAY statements LOOP
  EXECUTE statement;
END LOOP;
PERFORM set_config('lock_timeout', own_timeout, true);
RETURN;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  IF clock_timestamp() > begun + interval '1 minute' THEN
    RAISE lock_not_available USING MESSAGE = format('outbox: %s was busy for a minute: try again, with the rules of one table at a time',
      coalesce(target::text, 'another migration'));
  END IF;
  busy := target || busy;
  PERFORM pg_sleep(0.2 + random() * 0.4);
END;
END LOOP;
END {script quote};
`

// tablesSQL creates the package's schema and tables. It lets everyone who may use the schema read and fill the table
// uptime, because grants made for an earlier release do not cover that table.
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
CREATE UNLOGGED TABLE IF NOT EXISTS {schema}.uptime (
  one bool PRIMARY KEY CHECK (one),
  id uuid NOT NULL DEFAULT gen_random_uuid()
);
GRANT SELECT, INSERT (one) ON {schema}.uptime TO PUBLIC;
`

// noTruncationSQL keeps autovacuum from shrinking the logged tables, because a standby replays that exclusive lock and cancels
// a pg_dump for it. The ALTER blocks no writer. Another role than the tables' owner may still migrate its own rules.
const noTruncationSQL = `FOR target IN SELECT oid FROM pg_class
  WHERE relnamespace = to_regnamespace({schema text}) AND relname IN ('records', 'followers', 'rules')
  AND array_position(reloptions, 'vacuum_truncate=off') IS NULL
LOOP
  BEGIN
    EXECUTE format('ALTER TABLE %s SET (vacuum_truncate = off, toast.vacuum_truncate = off)', target);
  EXCEPTION WHEN insufficient_privilege THEN
    RAISE WARNING 'outbox: only the owner of % can set vacuum_truncate = off', target;
  END;
END LOOP;
`

// randomID is the SQL for a record's ID: the last 8 bytes of a UUID, with 62 random bits. A sequence would change the
// writer's lastval(), and random() would disturb its setseed(). The number is far below zero, so counting up from it
// neither overflows nor meets the IDs that followers and older triggers take from the identity column.
const randomID = `('x' || right(replace(gen_random_uuid()::text, '-', ''), 16))::bit(64)::bigint`

// functionStartSQL begins each trigger function. The functions run with their owner's rights, so that writers need none.
const functionStartSQL = `() RETURNS trigger
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS {quote}
DECLARE
  names text[];
  base bigint;
`

// functionSQL creates the function of a rule's statement-level triggers.
//
// A connection keeps the plans of its first statement, so their cost must not depend on that statement's number of rows,
// as it does with JIT or a plain UNION. The WHERE condition fails if a column is gone, even if an aggregate has its name.
const functionSQL = `CREATE OR REPLACE FUNCTION {function}` + functionStartSQL + `BEGIN
  BEGIN
    IF TG_OP = 'INSERT' THEN
      names := ARRAY(SELECT DISTINCT {name} FROM new_rows r WHERE {named} LIMIT {most} + 1);
    ELSIF TG_OP = 'DELETE' THEN
      names := ARRAY(SELECT DISTINCT {name} FROM old_rows r WHERE {named} LIMIT {most} + 1);
    ELSIF TG_OP = 'UPDATE' THEN
      names := ARRAY(SELECT DISTINCT n FROM (SELECT {name} FROM old_rows r WHERE {named}
        UNION ALL SELECT {name} FROM new_rows r WHERE {named}) u (n) LIMIT {most} + 1);
    END IF;
  EXCEPTION WHEN OTHERS THEN
    names := NULL;
  END;
` + functionEndSQL

// rowFunctionSQL creates the function of a rule's row-level trigger. Partitioned tables use it, because a new partition
// inherits only row-level triggers, and a transition table would make writes to a foreign partition fail.
// One setting counts the rows, and another has the last keys or tags, so that consecutive rows with the same ones count once.
// Both settings end with the transaction, and a rollback undoes them together with the records.
const rowFunctionSQL = `CREATE OR REPLACE FUNCTION {row function}` + functionStartSQL + `  earlier int := coalesce(nullif(current_setting('peercache.{row trigger}', true), ''), '0');
BEGIN
  IF earlier > {most} THEN
    RETURN NULL;
  END IF;
  BEGIN
    names := array_remove(ARRAY[{old name}, nullif({new name}, {old name})], NULL);
  EXCEPTION WHEN OTHERS THEN
    earlier := {most};
  END;
  IF names::text = current_setting('peercache.{row trigger}_last', true) THEN
    RETURN NULL;
  END IF;
  PERFORM set_config('peercache.{row trigger}', (earlier + 1)::text, true), set_config('peercache.{row trigger}_last', names::text, true);
  IF earlier = {most} THEN
    names := NULL;
  END IF;
` + functionEndSQL

// functionEndSQL ends each trigger function. It records the changed keys or tags, or the whole cache if there are too
// many or the function has failed to list them.
const functionEndSQL = `  base := ` + randomID + `;
  IF names IS NULL OR cardinality(names) > {most} THEN
    INSERT INTO {schema}.records (cache, id) OVERRIDING SYSTEM VALUE VALUES ({cache}, base);
  ELSE
    INSERT INTO {schema}.records (cache, id, kind, name) OVERRIDING SYSTEM VALUE
    SELECT {cache}, base + place, {kind}, {prefix} || n FROM unnest(names) WITH ORDINALITY u (n, place);
  END IF;
  RETURN NULL;
END {quote};`

// exactText casts a column to text that is compared byte by byte, since other collations may treat two keys as equal.
// Followers look for it in a function's source to tell whether the function records single keys or tags.
const exactText = `::text COLLATE "C"`

// fitsSQL says for each of some columns whether its text can be a key.
//
//   - exact: the text is the same for all writers and drivers. The type's output function tells that, also for a domain.
//   - loose: several texts find the same row, as with citext, and a trigger knows only one.
//   - gone: a trigger cannot read the column.
//   - unfit: it has another type.
const fitsSQL = `ARRAY(SELECT CASE
    WHEN attname IS NULL OR attgenerated = 'v' THEN 'gone'
    WHEN prosrc !~ '^(text|varchar|int[248]|bool|numeric_|uuid_|enum_)out$' THEN 'unfit'
    WHEN proname = 'citextout' OR NOT collisdeterministic THEN 'loose' ELSE 'exact' END
  FROM unnest(wanted_columns) wanted LEFT JOIN pg_attribute ON attrelid = root AND attname = wanted AND attnum > 0
  LEFT JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_proc p ON p.oid = typoutput LEFT JOIN pg_collation c ON c.oid = attcollation)`

// ruleSQL installs the functions and triggers of one rule. It refuses an unusable column only if the rule is new, because
// replicas may migrate at each start. Its last statement has the cache cleared of the entries from before the triggers.
//
// In a partitioned table, only the TRUNCATE trigger fires for statements. The other three exist because followers
// up to v0.13.0 demand them. The table's owner needs the right to execute the row-level function to add a partition.
const ruleSQL = `
SELECT ` + fitsSQL + `
INTO fits FROM (VALUES ({table text}::regclass, {columns})) rule (root, wanted_columns);
IF fits <@ '{exact}' THEN
{function for names}
ELSIF fits <@ '{exact,loose}' OR to_regprocedure({function text} || '()') IS NOT NULL THEN
{function for all}
ELSE
  RAISE 'outbox: the table % has no stored column % of text, varchar, integer, numeric, boolean, uuid or an enum',
    {table text}, ({columns})[coalesce(array_position(fits, 'gone'), array_position(fits, 'unfit'))];
END IF;
REVOKE ALL ON FUNCTION {function}(), {row function}() FROM PUBLIC;
SELECT relkind = 'p', relowner INTO is_partitioned, table_owner FROM pg_class WHERE oid = {table text}::regclass;
family := ARRAY(WITH RECURSIVE members (member) AS (
    SELECT {table text}::regclass::oid UNION SELECT inhrelid FROM pg_inherits JOIN members ON inhparent = member)
  SELECT member FROM members);
IF is_partitioned THEN
  EXECUTE format('GRANT EXECUTE ON FUNCTION %s() TO %s', {row function text}, table_owner);
  IF NOT family <@ ARRAY(SELECT tgrelid FROM pg_trigger WHERE tgenabled = 'A' AND tgfoid = to_regprocedure({row function text} || '()')) THEN
    tables := tables || family::regclass[];
    statements := statements || ARRAY[
      format('CREATE OR REPLACE TRIGGER {row trigger} AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION %s()', {table text}, {row function text}),
      format('ALTER TABLE %s ENABLE ALWAYS TRIGGER {row trigger}', {table text})];
  END IF;
END IF;
FOR target, event, clause IN
  SELECT member, verb, CASE WHEN is_idle THEN 'WHEN (false)' ELSE transition END FROM unnest(family) member, (VALUES
    ('insert', 'REFERENCING NEW TABLE new_rows'),
    ('update', 'REFERENCING OLD TABLE old_rows NEW TABLE new_rows'),
    ('delete', 'REFERENCING OLD TABLE old_rows'),
    ('truncate', '')) events (verb, transition), LATERAL (SELECT is_partitioned AND verb <> 'truncate') i (is_idle)
  WHERE NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = member AND tgname = ('{trigger}_' || verb)::name
    AND tgenabled = 'A' AND tgfoid = to_regprocedure({function text} || '()') AND (tgqual IS NOT NULL) = is_idle)
  AND NOT EXISTS (SELECT FROM pg_foreign_table WHERE ftrelid = member AND is_partitioned)
LOOP
  tables := tables || target;
  statements := statements || ARRAY[
    format('CREATE OR REPLACE TRIGGER {trigger}_%s AFTER %s ON %s %s EXECUTE FUNCTION %s()', event, event, target, clause, {function text}),
    format('ALTER TABLE %s ENABLE ALWAYS TRIGGER {trigger}_%s', target, event)];
END LOOP;
INSERT INTO {schema}.records (cache, id) OVERRIDING SYSTEM VALUE VALUES ({cache}, ` + randomID + `);
`

const dropSQL = `tables := tables || ARRAY(SELECT tgrelid::regclass FROM pg_trigger
  WHERE tgfoid IN (to_regprocedure({function text} || '()'), to_regprocedure({row function text} || '()')) ORDER BY 1);
statements := statements || format('DROP FUNCTION IF EXISTS %s(), %s() CASCADE', {function text}, {row function text});
`

// SQL returns the migration that creates the package's tables and the triggers of the rules, for PostgreSQL 14 or
// newer. It leaves correct triggers and those of other rules alone. It may run again, and clears the rules' caches each time.
//
// It is one statement, which yields to other transactions and tries again, for a minute at most.
// It locks only the tables whose triggers it changes, and yields if one stays busy for 0.2 s.
//
// It sets vacuum_truncate = off on the package's tables. A large backlog's space is reused, but only VACUUM FULL frees it.
func (c Config) SQL() (string, error) {
	return c.script("SHARE ROW EXCLUSIVE", tablesSQL+noTruncationSQL, ruleSQL)
}

// DropSQL returns the migration that removes the triggers of the rules. Run it when no replica has these rules any more.
// Like the migration of [Config.SQL], it yields to other transactions and tries again.
func (c Config) DropSQL() (string, error) {
	return c.script("ACCESS EXCLUSIVE", "", dropSQL)
}

func (c Config) script(lock, once, forEachRule string) (string, error) {
	if err := c.check(); err != nil {
		return "", err
	}
	quote := "$body"
	for strings.Contains(fmt.Sprint(c.Schema, c.Rules), quote) {
		quote += "_"
	}
	steps := fill(once, "{schema}", c.quotedSchema(), "{schema text}", quoteText(c.quotedSchema()))
	for _, rule := range c.Rules {
		function := c.quotedSchema() + "." + c.functionName(rule)
		rowFunction := c.quotedSchema() + "." + c.rowFunctionName(rule)
		columns := rule.columns()
		for i, column := range columns {
			columns[i] = quoteText(column)
		}
		common := []string{
			"{schema}", c.quotedSchema(), "{trigger}", c.functionName(rule), "{quote}", quote + "$",
			"{function}", function, "{function text}", quoteText(function), "{most}", strconv.Itoa(maxStatement),
			"{row function}", rowFunction, "{row function text}", quoteText(rowFunction), "{row trigger}", c.rowFunctionName(rule),
			"{table text}", quoteText(rule.quotedTable()), "{cache}", quoteText(rule.Cache),
			"{columns}", "ARRAY[" + strings.Join(columns, ", ") + "]::text[]",
		}
		const functions = functionSQL + "\n" + rowFunctionSQL
		forNames := fill(functions, append(common, rule.naming()...)...)
		forAll := fill(functions, append(common, Rule{All: true}.naming()...)...)
		steps += fill(forEachRule, append(common, "{function for names}", forNames, "{function for all}", forAll)...)
	}
	return strings.TrimSuffix(fill(scriptSQL, "{script quote}", quote+"s$", "{lock}", lock, "{steps}", steps), "--\n") + "\n", nil
}

// fill replaces the placeholders of a template. It also puts an empty comment after each semicolon that ends a line,
// because goose and other tools would split the script there.
func fill(template string, pairs ...string) string {
	return strings.NewReplacer(pairs...).Replace(lineEnds.Replace(template))
}

var lineEnds = strings.NewReplacer(";\n", ";--\n", "END {quote};", "END {quote};--")

// naming returns the placeholder and value pairs with which the trigger functions compute a row's key or tag.
func (r Rule) naming() []string {
	kind := kindKey
	if r.All {
		kind = kindAll
	} else if r.Tag != "" {
		kind = kindTag
	}
	present := "true"
	for _, column := range r.columns() {
		present += " AND r." + quoteName(column) + " IS NOT NULL"
	}
	return []string{
		"{kind}", quoteText(kind), "{prefix}", quoteText(r.Prefix), "{named}", present,
		"{name}", r.nameOf("r"), "{old name}", r.nameOf("OLD"), "{new name}", r.nameOf("NEW"),
	}
}

// nameOf returns the expression for a row's key or tag. Several columns give the text of a local cache's struct key.
func (r Rule) nameOf(row string) string {
	if r.All {
		return "''::text"
	}
	texts := r.columns()
	for i, column := range texts {
		texts[i] = row + "." + quoteName(column) + exactText
		if len(texts) > 1 {
			texts[i] = `replace(replace(` + texts[i] + `, E'\\', E'\\\\'), ':', E'\\:')`
		}
	}
	return strings.Join(texts, " || ':' || ")
}

func quoteName(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// quoteText returns a literal that does not depend on standard_conforming_strings.
func quoteText(text string) string {
	return "E'" + strings.NewReplacer(`'`, `''`, `\`, `\\`).Replace(text) + "'"
}
