import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { assertOneCluster, Instance, MemoryTable, runningNode, session, takePort, until } from './harness';

test('instances without options that start at once form one cluster', async t => {
    const table = new MemoryTable();
    await assertOneCluster(await Promise.all([0, 1, 2].map(() => new Instance({}).start(t, table))));
});

test('a worker and two servers share a configuration with a fixed port and name', async t => {
    const table = new MemoryTable();
    const instances = [await new Instance({ bind: '127.0.0.1:0', name: 'shop' }).start(t, table)];
    const options = { bind: table.firstAddress(), name: 'shop' };
    for (const isWorker of [true, false]) {
        instances.push(await new Instance(options).start(t, table, isWorker));
    }
    await assertOneCluster(instances, 2);
});

test('a worker is a client, and finds the next server when its own is gone', async t => {
    const table = new MemoryTable();
    const first = await new Instance({}).start(t, table);
    const worker = await new Instance({}, { beatMs: 1000 }).start(t, table, true);
    await assertOneCluster([first, worker], 1);
    // This one reads no rows and starts alone, so the worker's node cannot hear of it.
    const next = await new Instance({}).start(t, { write: row => table.write(row), read: () => Promise.resolve([]), remove: id => table.remove(id) });
    await first.client.stop();
    await until('the node has started again', () => worker.logged(/serving as a client/).length === 2);
    await assertOneCluster([next, worker], 1);
    assert.equal(worker.client.stats().nodeRestarts, 0);
});

test('a worker that no server serves is a member', async t => {
    const table = new MemoryTable();
    const server = await new Instance({}).start(t, table);
    const worker = await new Instance({}, { beatMs: 200 }).start(t, table, true);
    await server.client.stop();
    await until('it serves itself', () => worker.logged(/cluster: serving name/).length);
    await assertOneCluster([worker]);
    await assertOneCluster([worker, await new Instance({}).start(t, table)]);
});

test('a worker starts although the only row is that of a crashed server', async t => {
    const table = new MemoryTable();
    const server = await new Instance({}).start(t, table);
    const gossip = table.firstAddress();
    await server.client.stop();
    await table.write({ id: 'crashed', host: hostname(), gossip, beat: 9, at: Date.now() });
    const worker = await new Instance({}).start(t, table, true);
    assert.equal(worker.logged(/^info: the worker's node starts as a member/).length, 1);
    await assertOneCluster([worker]);
});

test('an instance starts while the node of an ended one still has the port', async t => {
    const [table, bind] = [new MemoryTable(), await takePort(t)];
    await table.write({ id: 'leaving', host: hostname(), gossip: bind, beat: 9, at: Date.now(), ended: true });
    const a = await new Instance({ bind }).start(t, table);
    assert.equal(a.client.stats().members, 1);
});

test('instances on one database in two clusters say so, serve nothing, and recover', async t => {
    const [table, limits] = [new MemoryTable(), { beatMs: 100 }];
    const a = await new Instance({ connect: await runningNode(t) }, limits).start(t, table);
    await a.put(session('logged out'));
    const b = await new Instance({ connect: await runningNode(t) }, limits).start(t, table);
    await b.sessions.delete('logged out');
    await until('both have noticed', () => [a, b].every(i => i.client.stats().instancesApart === 1));
    assert.equal(await a.sessions.get('logged out'), undefined);
    assert.ok(a.logged(/^error: .*is not in this cluster/).length > 0);
    await b.client.stop();
    await until('the cache is used again', async () => {
        await a.cache.set('key', 1);
        return a.cache.get('key');
    });
    assert.equal(await a.sessions.get('logged out'), undefined);
});

test('neither a member nor the row of a crashed instance is apart, and that row goes', async t => {
    const [table, limits] = [new MemoryTable(), { beatMs: 20 }];
    await table.write({ id: 'crashed', host: 'elsewhere', gossip: '', beat: 9, at: Date.now() });
    const connect = await runningNode(t);
    const a = await new Instance({ connect }, limits).start(t, table);
    const b = await new Instance({ connect }, limits).start(t, table);
    await until('both have beaten often', () => [...table.rows.values()].every(row => row.beat > 3));
    await b.client.stop();
    await until('only one row is left', () => table.rows.size === 1 && !table.rows.has('crashed'));
    assert.deepEqual([...a.lines, ...b.lines], []);
});

test('a script that ran apart between two looks is noticed', async t => {
    const table = new MemoryTable();
    const a = await new Instance({ connect: await runningNode(t) }, { beatMs: 100 }).start(t, table);
    await a.put(session('logged out'));
    const unseen = new MemoryTable();
    const script = await new Instance({ connect: await runningNode(t) }).start(t, unseen);
    await script.sessions.delete('logged out');
    await script.client.stop();
    unseen.rows.forEach(row => void table.write(row));
    await until('the session is gone', async () => !(await a.sessions.get('logged out')));
    await until('the cache is used again', () => a.client.stats().instancesApart === 0);
    assert.equal(await a.sessions.get('logged out'), undefined);
});

test('a node that is alone despite join warns', async t => {
    const table = new MemoryTable();
    const seed = await new Instance({ bind: '127.0.0.1:0' }).start(t, table);
    const a = await new Instance({ join: [table.firstAddress()] }, { aloneMs: 20 }).start(t);
    await seed.client.stop();
    await until('it warns', () => a.logged(/^warn: the node is alone/).length);
});
