package outbox

import (
	"cmp"
	"context"
)

// A statement normally finds records with an index scan. That stops at its limit, and marks dead entries so that the
// next scan skips them. But it cannot mark those that an old snapshot may still see, and visits a page for each of
// them, because the IDs are random. A bitmap scan visits each page once, but reads all entries and marks none.
// So it is used only while a snapshot keeps many dead records. The choice changes only the cost of a statement.

// pageOrderSQL follows settingsSQL. A query with these settings needs a text of its own, because a connection keeps its plans.
const pageOrderSQL = `SET LOCAL enable_indexscan = off; SET LOCAL enable_bitmapscan = on;`

const (
	fewDead     = 1000    // records that cost little in any order
	bitmapGain  = 10      // a bitmap scan takes this many entries in the time in which an index scan takes one
	maxUnmarked = 500_000 // dead records that an index scan can visit well within stepTimeout
)

// scanState says how to find records.
type scanState struct {
	inPageOrder bool
	isMarking   bool   // index scans have run since the last choice, and none has failed
	nextXID     string // the server's next transaction at the last choice
}

// chooseScan estimates the dead records from the server's statistics.
func (p *postgres) chooseScan(ctx context.Context) error {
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
	awaitsVacuum := table.Dead > maxUnmarked && !p.scan.isMarking // as after the end of a long backup
	inPageOrder := hasMany && (awaitsVacuum || p.mayHaveSnapshotBefore(ctx, cmp.Or(p.scan.nextXID, table.NextXID)))
	p.scan = scanState{inPageOrder: inPageOrder, isMarking: !inPageOrder, nextXID: table.NextXID}
	return nil
}

// mayHaveSnapshotBefore counts standbys too, but not autovacuum, which has no user.
func (p *postgres) mayHaveSnapshotBefore(ctx context.Context, xid string) bool {
	var exists bool
	err := p.readQuickly(ctx, "looking for old snapshots", &exists, `
		SELECT to_json(max(age(oldest)) > age($1::text::xid)) FROM (
			SELECT backend_xmin FROM pg_stat_activity WHERE usesysid IS NOT NULL AND (datid IS NULL OR datname = current_database())
			UNION ALL SELECT xmin FROM pg_replication_slots) snapshots (oldest)`, xid)
	return exists || err != nil // the role may lack the right to read these views
}
