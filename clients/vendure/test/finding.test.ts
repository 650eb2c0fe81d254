import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import type { Table } from '../src/instances';
import { assertOneCluster, Instance, MemoryTable, session, until } from './harness';

/** Returns the table with some of its calls replaced. */
function changed(table: Table, calls: Partial<Table>): Table {
    return { write: row => table.write(row), read: () => table.read(), remove: id => table.remove(id), ...calls };
}

test('an instance whose clock is 75 s ahead joins before it serves', async t => {
    const table = new MemoryTable();
    const behind = changed(table, { write: row => table.write({ ...row, at: row.at - 75_000 }) });
    const a = await new Instance({}, { beatMs: 100 }).start(t, behind);
    await a.put(session('before'));
    const b = await new Instance({}).start(t, table);
    assert.ok(await b.sessions.get('before'));
});

test('after an outage of the database, an instance waits for the old row, and takes the next ports', async t => {
    const table = new MemoryTable();
    let isDown = false;
    const failing = changed(table, { write: row => (isDown ? Promise.reject(new Error('down')) : table.write(row)) });
    const a = await new Instance({ bind: '127.0.0.1:0' }, { beatMs: 100 }).start(t, failing);
    await a.put(session('before'));
    isDown = true;
    table.rows.forEach(row => (row.at -= 65_000));
    const b = new Instance({ bind: table.firstAddress() });
    let hasEnded = false;
    const started = b.start(t, table).finally(() => (hasEnded = true));
    started.catch(() => undefined); // awaited below
    await until('it waits', () => hasEnded || b.logged(/^info: waiting .* old row/).length);
    isDown = false;
    await started;
    assert.ok(await b.sessions.get('before'));
});

test('the rows in a copy of the database do not lead into the cluster of the original', async t => {
    const [table, copy] = [new MemoryTable(), new MemoryTable()];
    const production = await new Instance({}).start(t, table);
    await production.put(session('customer'));
    table.rows.forEach(row => void copy.write({ ...row, at: row.at - 3_600_000 }));
    const staging = await new Instance({}, { beatMs: 50 }).start(t, copy);
    await until('the copied row is gone', () => copy.rows.size === 1);
    assert.equal(await staging.sessions.get('customer'), undefined);
    assert.equal(production.client.stats().members, 1);
});

test('the old row of a crashed instance does not delay the start', async t => {
    const table = new MemoryTable();
    const crashed = await new Instance({}).start(t, table);
    const gossip = table.firstAddress();
    await crashed.client.stop();
    await table.write({ id: 'crashed', host: hostname(), gossip, beat: 9, at: Date.now() - 65_000 });
    const a = await new Instance({}).start(t, table);
    assert.deepEqual(a.logged(/waiting|starting alone/), []);
});

test('two clusters that did not see each other at the start become one, without what was logged out', async t => {
    const table = new MemoryTable();
    let isHidden = true;
    const instances: Instance[] = [];
    for (const side of [new MemoryTable(), new MemoryTable()]) {
        const view = changed(table, {
            write: row => side.write(row).then(() => table.write(row)),
            read: () => (isHidden ? side : table).read(),
        });
        instances.push(await new Instance({}, { beatMs: 500 }).start(t, view), await new Instance({}, { beatMs: 500 }).start(t, view));
    }
    await instances[0]?.put(session('logged out'));
    await instances[3]?.sessions.delete('logged out');
    isHidden = false;
    await assertOneCluster(instances);
    await until('the clears are confirmed', () => instances.every(i => i.client.stats().sessions.pendingRemovals === 0));
    for (const instance of instances) {
        assert.equal(await instance.sessions.get('logged out'), undefined);
        assert.equal(instance.client.stats().nodeRestarts, 0);
    }
});
