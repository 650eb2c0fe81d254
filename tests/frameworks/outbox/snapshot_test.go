//go:build unix

package outbox_test

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

const (
	pollText       = "followed, LATERAL"
	countText      = "json_object_agg(cache"
	compactionText = "WITH gone"
)

// scanOfRecords finds the pages that a plan's search for records has visited, in the table and its index.
var scanOfRecords = regexp.MustCompile(`(?s)(?:Heap|Seq|Index|Only) Scan (?:using \w+ )?on records.*?Buffers: shared(?: hit=(\d+))?(?: read=(\d+))?`)

// plansOfFollow returns the plans that a follower runs at its start.
func (d *database) plansOfFollow() []string {
	own, plans := d.explained(".records")
	follower, _ := own.followAsItIs(rowsOnly)
	must(d.t, follower.Close(d.t.Context()))
	must(d.t, own.Close()) // an idle connection would report its counts up to 10 s late
	return plans()
}

// expectPages checks each plan of a statement.
func (d *database) expectPages(plans []string, statement string, limit int) {
	d.t.Helper()
	most := 0
	for _, plan := range plans {
		if strings.Contains(plan, statement) {
			found := scanOfRecords.FindStringSubmatch(plan)
			hit, _ := strconv.Atoi(found[1])
			read, _ := strconv.Atoi(found[2])
			most = max(most, hit+read)
		}
	}
	d.t.Logf("%q has visited up to %d pages", statement, most)
	if most == 0 || most > limit {
		d.t.Errorf("want 1 to %d", limit)
	}
}

// runAndCount returns when the server's statistics have a number of records, dead or alive.
func (d *database) runAndCount(statement string, records int) {
	writer := d.with(driver, "")
	writer.run(statement)
	must(d.t, writer.Close()) // a connection reports its counts when it ends
	await(d.t, "the server has counted the records", func() bool {
		return d.text(`SELECT n_tup_ins >= `+strconv.Itoa(records)+` FROM pg_stat_user_tables WHERE relname = 'records'`) == "true"
	})
}

// The triggers make the records, because their IDs decide in which order an index scan visits the table.
func TestPagesOfAPoll(t *testing.T) {
	const dead = 60_000
	const deleteAll = `; DELETE FROM peercache_outbox.records`
	db := startDatabase(t)
	db.run(fillShop + `; ALTER ROLE test SET jit = off`)
	db.migrate(rowsOnly)
	db.run(`ALTER TABLE peercache_outbox.records SET (autovacuum_enabled = off)`)
	addBacklog := func(records int) string {
		return strings.Repeat(`UPDATE products SET price = 0 WHERE id BETWEEN 1001 AND 6000;`, records/5000)
	}

	t.Log("dead records beside an old snapshot")
	snapshot := db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM categories`)
	defer snapshot.Rollback()
	db.runAndCount(addSingleRecords(dead)+deleteAll, dead)
	plans := db.plansOfFollow()
	db.expectPages(plans, pollText, 900) // consecutive IDs take 732
	db.expectPages(plans, countText, 900)

	t.Log("and a backlog")
	db.runAndCount(addBacklog(55_000), dead+55_000)
	plans = db.plansOfFollow()
	db.expectPages(plans, pollText, 2000)
	db.expectPages(plans, compactionText, 2000)

	t.Log("without the snapshot, polls mark the dead entries of the index, and then skip them")
	must(t, snapshot.Rollback())
	db.plansOfFollow()
	db.expectPages(db.plansOfFollow(), pollText, 900)

	t.Log("a poll reads only the start of a large backlog, also beside a snapshot")
	db.runAndCount(`TRUNCATE peercache_outbox.records;`+addBacklog(5000), dead+60_000)
	snapshot = db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM categories`)
	defer snapshot.Rollback()
	db.runAndCount(addBacklog(145_000), dead+205_000)
	plans = db.plansOfFollow()
	first := slices.IndexFunc(plans, func(plan string) bool { return strings.Contains(plan, pollText) })
	db.expectPages(plans[:first+1], pollText, 900)
}

// One follower changes its scan in both directions, although pgx keeps its plans.
func TestScanFollowsASnapshot(t *testing.T) {
	db := startDatabase(t)
	db.run(fillShop)
	db.migrate(rowsOnly)
	db.run(`CREATE FUNCTION public.pg_stat_get_dead_tuples(oid) RETURNS bigint LANGUAGE sql AS 'SELECT 1000000::bigint'`)
	config, err := pgx.ParseConfig(db.Address + ` search_path=public,pg_catalog plan_cache_mode=force_generic_plan jit=off
		options='-c session_preload_libraries=auto_explain -c auto_explain.log_min_duration=0 -c auto_explain.log_level=notice'`)
	must(t, err)
	var lastPoll atomic.Value
	var choices, searches atomic.Int64
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) {
		switch plan := notice.Message; {
		case strings.Contains(plan, pollText):
			lastPoll.Store(plan)
		case strings.Contains(plan, "pg_stat_get_dead_tuples"):
			choices.Add(1)
		case strings.Contains(plan, "backend_xmin"):
			searches.Add(1)
		}
	}
	own := &database{stdlib.OpenDB(*config), t, db.Server}
	t.Cleanup(func() { _ = own.Close() })
	follower, _ := own.followAsItIs(rowsOnly)
	expectBitmap := func(when string, want bool) {
		for range 2 { // a snapshot is old at its second inspection
			db.run(`DELETE FROM peercache_outbox.uptime`) // as after a crash, so the follower inspects at once
			must(t, follower.Wait(t.Context()))
		}
		if plan := lastPoll.Load().(string); strings.Contains(plan, "Bitmap") != want {
			t.Errorf("%s the snapshot, a poll has the plan\n%s", when, plan)
		}
	}
	expectBitmap("before", false)
	snapshot := db.begin(`SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT FROM categories`)
	defer snapshot.Rollback()
	expectBitmap("beside", true)
	must(t, snapshot.Rollback())
	expectBitmap("after", false)
	if searches.Load() > choices.Load() {
		t.Errorf("%d inspections have looked for snapshots %d times", choices.Load(), searches.Load())
	}
}

// After a crash, the statistics know of no dead records. A policy stands for so many that no index scan ends.
func TestFollowsAlthoughIndexScansTimeOut(t *testing.T) {
	db := startDatabase(t)
	db.migrate(rowsOnly)
	db.run(`CREATE ROLE app; GRANT USAGE ON SCHEMA peercache_outbox TO app; GRANT ALL ON ALL TABLES IN SCHEMA peercache_outbox TO app;
		ALTER TABLE peercache_outbox.records ENABLE ROW LEVEL SECURITY;
		CREATE POLICY slow ON peercache_outbox.records
			USING (pg_sleep(60 * (current_query() LIKE '%ORDER BY id LIMIT%')::int)::text = '');
		INSERT INTO products VALUES (1)`)
	db.with(driver, "options='-c role=app'").followAsItIs(rowsOnly)
	if left := db.records(); left != "" {
		t.Errorf("the records %q are left", left)
	}
}
