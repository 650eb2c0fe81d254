package outbox

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

const kindKey, kindTag, kindAll = "key", "tag", "all"

// record says that a key, a tag or a whole cache has changed.
type record struct {
	identity
	Cache, Kind, Name string
	Age               time.Duration
}

// identity tells records apart. A database that comes back with older data uses IDs again.
type identity struct {
	ID      int64
	Created string
}

// registration is a follower's row. After an eviction, the follower gets one with a new ID.
type registration struct {
	ID             int64
	Follower, Node string
	Caches         []string
	Expired        bool
	Confirmed      bool // the package's invariant holds for the follower
	Healthy        bool // it has finished a round within takeoverAfter
}

// store is the database as one follower sees it. Each change is one statement, so no lock waits for a follower.
type store interface {
	// checkTriggers returns an error for each rule that lacks triggers. If a rule's triggers or its table's
	// columns have changed since any follower's last check, it adds a record for the whole cache.
	checkTriggers(ctx context.Context) (missing []error, err error)
	// register makes or renews the follower's registration.
	register(ctx context.Context, lifetime time.Duration) error
	confirm(ctx context.Context, registration int64) error
	// registrations returns those that share a cache with the follower, the oldest first.
	registrations(ctx context.Context) ([]registration, error)
	// evict deletes a registration if it has expired.
	evict(ctx context.Context, registration int64) error
	// records returns up to maxBacklog+1 records for each of the follower's caches.
	records(ctx context.Context) ([]record, error)
	// deleteRecords does nothing if the cache has a registration beside the reached ones.
	deleteRecords(ctx context.Context, cache string, records, reached []int64) error
	// compact replaces many records of a cache with one for the whole cache.
	compact(ctx context.Context, cache string) error
	// unfollowed counts the records of the caches that have no registration.
	unfollowed(ctx context.Context) (map[string]int, error)
}

// postgres is the real store. Lists travel as JSON text, which all drivers treat alike.
type postgres struct {
	db             *sql.DB
	config         Config
	follower, node string
	caches         []string
	running        chan struct{} // has an element for each statement that the driver has not finished
}

func (p postgres) checkTriggers(ctx context.Context) (missing []error, err error) {
	for _, rule := range p.config.Rules {
		// A statement fires only the triggers of the table that it names, so parents and partitions need them too.
		// Each change of a row in the catalog gives it a new xmin, even if a later change undoes the first.
		var found struct{ Lacking, Version string }
		err := p.query(ctx, "checking the triggers", &found, `
			WITH RECURSIVE family (member) AS (
				SELECT to_regclass($1::text)::oid
				UNION SELECT unnest(ARRAY[inhrelid, inhparent]) FROM pg_inherits JOIN family ON member IN (inhrelid, inhparent))
			SELECT json_build_object(
				'lacking', min(coalesce(member::regclass::text, $1)) FILTER (WHERE count < 4),
				'version', concat(array_agg(versions ORDER BY member), ARRAY(
					SELECT xmin FROM pg_attribute WHERE attrelid = to_regclass($1) ORDER BY attnum)))
			FROM family, LATERAL (
				SELECT count(*), array_agg(xmin ORDER BY tgname)::text AS versions FROM pg_trigger
				WHERE tgrelid = member AND starts_with(tgname, $2) AND tgenabled IN ('A', 'O')) triggers`,
			rule.quotedTable(), p.config.functionName(rule))
		if err != nil {
			return nil, err
		}
		if found.Lacking != "" {
			missing = append(missing, fmt.Errorf("outbox: the table %s lacks enabled triggers for the cache %q: "+
				"run Config.SQL, and with partitions or inheritance let the rule name the topmost table", found.Lacking, rule.Cache))
			continue
		}
		// ON CONFLICT alone would lock an unchanged row too.
		err = p.query(ctx, "noting the triggers' version", nil, `
			WITH changed AS (
				INSERT INTO {schema}.rules AS known SELECT $1::text, $2::text
				WHERE NOT EXISTS (SELECT FROM {schema}.rules WHERE rule = $1 AND version = $2)
				ON CONFLICT (rule) DO UPDATE SET version = $2 WHERE known.version <> $2 RETURNING 1)
			INSERT INTO {schema}.records (cache) SELECT $3::text FROM changed`,
			p.config.functionName(rule), found.Version, rule.Cache)
		if err != nil {
			return nil, err
		}
	}
	return missing, nil
}

func (p postgres) register(ctx context.Context, lifetime time.Duration) error {
	return p.query(ctx, "registering", nil, `
		INSERT INTO {schema}.followers (follower, node, caches, expires)
		VALUES ($1, $2, $3::text::jsonb, now() + make_interval(secs => $4))
		ON CONFLICT (follower) DO UPDATE SET expires = excluded.expires`,
		p.follower, p.node, jsonList(p.caches), lifetime.Seconds())
}

func (p postgres) confirm(ctx context.Context, registration int64) error {
	return p.query(ctx, "confirming the registration", nil, `UPDATE {schema}.followers SET confirmed = now() WHERE id = $1`, registration)
}

func (p postgres) registrations(ctx context.Context) (list []registration, err error) {
	err = p.query(ctx, "reading the registrations", &list, `
		SELECT json_agg(f ORDER BY id) FROM (
			SELECT id, follower, node, caches, expires <= now() AS expired, confirmed IS NOT NULL AS confirmed,
				confirmed > now() - make_interval(secs => $2) AS healthy
			FROM {schema}.followers WHERE caches @> ANY (SELECT jsonb_array_elements($1::text::jsonb))) f`,
		jsonList(p.caches), takeoverAfter.Seconds())
	return list, err
}

func (p postgres) evict(ctx context.Context, registration int64) error {
	return p.query(ctx, "evicting a follower", nil, `DELETE FROM {schema}.followers WHERE id = $1 AND expires <= now()`, registration)
}

func (p postgres) records(ctx context.Context) (list []record, err error) {
	err = p.query(ctx, "reading the records", &list, `
		SELECT json_agg(r) FROM unnest(ARRAY(SELECT json_array_elements_text($1::text::json))) followed, LATERAL (
			SELECT id, created, cache, kind, name, (extract(epoch FROM now() - created) * 1e9)::bigint AS age
			FROM {schema}.records WHERE cache = followed ORDER BY id LIMIT $2) r`,
		jsonList(p.caches), maxBacklog+1)
	return list, err
}

// With SKIP LOCKED, the statements of two followers cannot deadlock.
func (p postgres) deleteRecords(ctx context.Context, cache string, records, reached []int64) error {
	return p.query(ctx, "deleting records", nil, `
		DELETE FROM {schema}.records WHERE ctid = ANY (ARRAY(
			SELECT ctid FROM {schema}.records
			WHERE cache = $1 AND id = ANY (translate($2, '[]', '{}')::bigint[]) FOR UPDATE SKIP LOCKED))
		AND NOT EXISTS (
			SELECT FROM {schema}.followers f WHERE caches @> to_jsonb($1::text) AND NOT $3::text::jsonb @> to_jsonb(f.id))`,
		cache, jsonList(records), jsonList(reached))
}

func (p postgres) compact(ctx context.Context, cache string) error {
	return p.query(ctx, "compacting a backlog", nil, `
		WITH gone AS (
			DELETE FROM {schema}.records WHERE ctid = ANY (ARRAY(
				SELECT ctid FROM {schema}.records WHERE cache = $1 LIMIT $2 FOR UPDATE SKIP LOCKED))
			RETURNING cache, created)
		INSERT INTO {schema}.records (cache, created) SELECT cache, min(created) FROM gone GROUP BY cache`,
		cache, maxCompaction)
}

func (p postgres) unfollowed(ctx context.Context) (counts map[string]int, err error) {
	err = p.query(ctx, "counting the records", &counts, `
		SELECT json_object_agg(cache, count) FROM (SELECT cache, count(*) FROM {schema}.records GROUP BY cache) r
		WHERE NOT EXISTS (SELECT FROM {schema}.followers WHERE caches @> to_jsonb(cache) AND expires > now())`)
	return counts, err
}

// query runs a statement. If result is not nil, the statement returns its JSON, or NULL.
func (p postgres) query(ctx context.Context, what string, result any, statement string, args ...any) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	statement = strings.ReplaceAll(statement, "{schema}", p.config.quotedSchema())
	var answer []byte
	err := p.awaitDriver(ctx, func() error {
		if result != nil {
			return p.db.QueryRowContext(ctx, statement, args...).Scan(&answer)
		}
		_, err := p.db.ExecContext(ctx, statement, args...)
		return err
	})
	if err == nil && answer != nil {
		err = json.Unmarshal(answer, result)
	}
	if err != nil {
		return fmt.Errorf("outbox: %s: %w", what, err)
	}
	return nil
}

// awaitDriver returns when ctx ends, even if the call does not. After a failover, lib/pq waits for the
// old host until TCP gives up, and the next statement must not wait for that.
func (p postgres) awaitDriver(ctx context.Context, call func() error) error {
	select {
	case p.running <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	done := make(chan error, 1)
	go func() { // ends with the call
		done <- call()
		<-p.running
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func jsonList[T string | int64](list []T) string {
	text, _ := json.Marshal(list) // these types cannot fail
	return string(text)
}
