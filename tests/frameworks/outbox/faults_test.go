//go:build unix

package outbox_test

import (
	"syscall"
	"testing"
)

const (
	fillShop = `
		INSERT INTO categories SELECT generate_series(0, 3) ON CONFLICT DO NOTHING;
		INSERT INTO products SELECT n, n % 4, random() * 1e6 FROM generate_series(0, 15) n`
	raisePrices = `UPDATE products SET price = price + 1`
	// expireNow spares the test the lifetime of a registration. No promise depends on when one expires.
	expireNow = `UPDATE peercache_outbox.followers SET expires = now()`
)

// Plain SQL changes a shop while its replicas and its database fail. After each step, no row and no list is behind.
func TestCachesFollowThroughFaults(t *testing.T) {
	db := startDatabase(t)
	t.Setenv("REPLICA_LOCAL", "1")
	db.migrate(replicaConfig)
	db.run(fillShop)
	a := startReplica(t, db.Address, nil)
	b := startReplica(t, db.Address, nil, a)
	c := startReplica(t, db.Address, nil, a, b)
	db.changeInAllWays(a, b, c)

	t.Log("the replica at work is killed")
	db.run(raisePrices)
	must(t, a.Process.Kill())
	db.awaitCurrent(b, c)
	a = startReplica(t, db.Address, nil, b, c)
	db.changeInAllWays(a, b, c)

	t.Log("the next one is paused until it has lapsed")
	must(t, b.Process.Signal(syscall.SIGSTOP))
	db.changeInAllWays(a, c)
	db.awaitEvictions()
	must(t, b.Process.Signal(syscall.SIGCONT))
	db.expectCurrentAfterWait(b)
	awaitCluster(t, a, b, c)

	t.Log("one is cut off, and another starts alone")
	c.call(request{Block: addressesOf(a, b)})
	a.call(request{Block: c.addresses})
	b.call(request{Block: c.addresses})
	db.run(raisePrices)
	d := startReplica(t, db.Address, addressesOf(a, b, c), a, b)
	awaitCluster(t, a, b)
	awaitCluster(t, c)
	awaitCluster(t, d)
	db.changeInAllWays(a, b, c, d)

	t.Log("the lone one lapses")
	must(t, d.Process.Signal(syscall.SIGSTOP))
	db.run(raisePrices)
	for _, r := range []*replica{a, b, c} {
		r.call(request{Block: addressesOf()})
	}
	awaitCluster(t, a, b, c)
	db.awaitEvictions()
	must(t, d.Process.Signal(syscall.SIGCONT))
	db.expectCurrentAfterWait(d, a, b, c)
	d.call(request{Block: addressesOf()})

	t.Log("the database crashes")
	db.SetMaxIdleConns(0)
	db.run(raisePrices)
	db.Restart()
	db.SetMaxIdleConns(2)
	db.awaitCurrent(a, b, c, d)
	awaitCluster(t, a, b, c, d)
	db.expectCurrentAfterWait(a, b, c, d)

	t.Log("the replicas are replaced")
	e := startReplica(t, db.Address, nil, a, b)
	for _, r := range []*replica{a, b, c, d} {
		db.run(raisePrices)
		must(t, r.leave())
		db.awaitCurrent(e)
	}
	db.changeInAllWays(e)
	await(t, "no record is left", func() bool { return db.records() == "" })
}

// changeInAllWays checks each change on its own, so that a later one cannot hide its loss.
func (d *database) changeInAllWays(replicas ...*replica) {
	d.t.Helper()
	d.run(`TRUNCATE categories CASCADE`)
	d.awaitCurrent(replicas...)
	d.run(fillShop)
	d.awaitCurrent(replicas...)
	late := d.begin(`UPDATE products SET price = -1 WHERE id = 0`)
	undone := d.begin(`DELETE FROM products WHERE id = 4`)
	for _, statement := range []string{
		`INSERT INTO products VALUES (17, 1, 1)`,
		`UPDATE products SET category = 2 WHERE id = 1`,
		`UPDATE products SET id = 18 WHERE id = 2`,
		`DELETE FROM categories WHERE id = 3`,
	} {
		d.run(statement)
		d.expectCurrentAfterWait(replicas...)
	}
	must(d.t, undone.Rollback())
	must(d.t, late.Commit())
	d.awaitCurrent(replicas...)
}

func (d *database) content(count int) string {
	content, err := readAll(d.t.Context(), count, loader(d.DB, rowQuery), loader(d.DB, listQuery))
	must(d.t, err)
	return content
}

// awaitCurrent waits until the replicas return the database's content from the cache, without a load.
func (d *database) awaitCurrent(replicas ...*replica) {
	d.t.Helper()
	want := d.content(idCount)
	for _, r := range replicas {
		await(d.t, r.addresses[0]+" is current", func() bool {
			before, after := r.call(request{}), r.call(request{Read: idCount})
			return after.Content == want && after.Loads == before.Loads
		})
	}
}

func (d *database) expectCurrentAfterWait(replicas ...*replica) {
	d.t.Helper()
	want := d.content(idCount)
	for _, r := range replicas {
		var got answer
		await(d.t, r.addresses[0]+" answers", func() bool {
			got = r.call(request{Wait: true, Read: idCount})
			return got.Error == ""
		})
		if got.Content != want {
			d.t.Fatalf("after Wait, %s has\n%+v\nand the database\n%s", r.addresses[0], got, want)
		}
	}
}

func (d *database) awaitEvictions() {
	d.t.Helper()
	await(d.t, "no record is held back", func() bool {
		d.run(expireNow)
		return d.records() == ""
	})
}

func awaitCluster(t testing.TB, replicas ...*replica) {
	t.Helper()
	for _, r := range replicas {
		await(t, r.addresses[0]+" has its members", func() bool { return r.call(request{}).Members == len(replicas) })
	}
}
