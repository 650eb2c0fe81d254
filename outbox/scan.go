package outbox

import (
	"cmp"
	"context"
)

// A statement normally finds records with an index scan. That stops at its limit, and marks dead entries so that the
// next scan skips them. But it cannot mark those that an old snapshot may still see, and visits a page for each of
// them, because the IDs are random. A bitmap scan visits each page once, but reads all entries and marks none.
// So it is used only while a snapshot keeps many dead records, or an index scan takes too long.
// The choice changes only the cost of a statement.

// pageOrderSQL follows settingsSQL. A query with these settings needs a text of its own, because a connection keeps its plans.
const pageOrderSQL = `SET LOCAL enable_indexscan = off; SET LOCAL enable_bitmapscan = on;`

const (
	fewDead    = 1000 // this many dead rows cost little with either kind of scan
	bitmapGain = 10   // a bitmap scan takes this many entries in the time in which an index scan takes one
)

// scan says whether the server should find records with an index scan (byIndex) or a bitmap scan (all other values).
type scan int

const (
	untried scan = iota // bitmap scan until the next inspection; used at the start and after a failed poll
	byIndex
	byPage
	tooSlow // bitmap scan, because a trial of the index scan has failed
)

// next returns the scan to use until the next inspection. It switches to byIndex only after a successful trial, because
// the server's count of dead rows is zero after a crash.
func (s scan) next(isNeeded, hasManyDead bool, hasOldSnapshot, passesTrial func() bool) scan {
	if s == tooSlow && !isNeeded {
		return tooSlow // no new trial: if idle followers made them too, they would burden the server
	}
	if (hasManyDead || s == byPage || s == tooSlow) && hasOldSnapshot() {
		return byPage // while an old snapshot is open, trying an index scan could not mark any index entry as dead
	}
	if s == byIndex || passesTrial() {
		return byIndex
	}
	return tooSlow
}

// chooseScan chooses between an index scan and a bitmap scan for reading records, from the server's count of dead rows.
func (p *postgres) chooseScan(ctx context.Context, isNeeded bool) error {
	var table struct {
		Live, Dead int64
		NextXID    string
	}
	err := p.readQuickly(ctx, "counting the dead records", &table, `
		SELECT json_build_object('live', pg_stat_get_live_tuples(t), 'dead', pg_stat_get_dead_tuples(t),
			'nextXID', pg_snapshot_xmax(pg_current_snapshot())::xid::text) FROM to_regclass($1::text) t`,
		p.config.quotedSchema()+".records")
	if err != nil {
		return err
	}
	hasMany := table.Dead > fewDead+table.Live/bitmapGain
	hasOldSnapshot := func() bool {
		exists, err := p.hasSnapshotBefore(ctx, cmp.Or(p.nextXID, table.NextXID))
		return exists || err != nil && hasMany // the role may lack the right to see snapshots
	}
	p.scan = p.scan.next(isNeeded, hasMany, hasOldSnapshot, func() bool { return p.tryIndexScan(ctx) == nil })
	p.nextXID = table.NextXID
	return nil
}

// tryIndexScan tests whether an index scan of the records that a poll reads ends within a second. The entries that it
// marks as dead stay marked after a timeout, so the next trial gets further.
func (p *postgres) tryIndexScan(ctx context.Context) error {
	return p.readWith(ctx, `SET LOCAL statement_timeout = '1s';`, "trying an index scan", new(int), `
		SELECT to_json(count(created)) FROM json_array_elements_text($1::text::json) tried, LATERAL (
			SELECT created FROM {schema}.records WHERE cache = tried ORDER BY id LIMIT $2) r`,
		jsonText(p.caches), maxBacklog+1)
}

// hasSnapshotBefore reports whether a session or a standby holds a snapshot older than the transaction xid. It ignores autovacuum.
func (p *postgres) hasSnapshotBefore(ctx context.Context, xid string) (exists bool, err error) {
	err = p.readQuickly(ctx, "looking for old snapshots", &exists, `
		SELECT to_json(max(age(oldest)) > age($1::text::xid)) FROM (
			SELECT backend_xmin FROM pg_stat_activity WHERE usesysid IS NOT NULL AND (datid IS NULL OR datname = current_database())
			UNION ALL SELECT xmin FROM pg_replication_slots) snapshots (oldest)`, xid)
	return exists, err
}
