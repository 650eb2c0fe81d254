import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Instance, MemoryTable, runningNode, session, takePort, until } from './harness';

async function assertOneCluster(instances: Instance[]): Promise<void> {
    await until('all are members', () => instances.every(i => i.client.stats().members === instances.length));
    for (const [n, writer] of instances.entries()) {
        await until('all have the value', async () => {
            await writer.cache.set('shared', n);
            return (await Promise.all(instances.map(i => i.cache.get('shared')))).every(value => value === n);
        });
    }
}

test('instances without options that start at once form one cluster', async t => {
    const table = new MemoryTable();
    await assertOneCluster(await Promise.all([0, 1, 2].map(() => new Instance({}).start(t, table))));
});

test('a worker and two servers share a configuration with a fixed port and name', async t => {
    const port = await takePort(t);
    await port.close();
    const [table, options] = [new MemoryTable(), { bind: port.address, name: 'shop' }];
    const instances: Instance[] = [];
    for (const isWorker of [true, false, false]) {
        instances.push(await new Instance(options).start(t, table, isWorker));
    }
    await assertOneCluster(instances);
});

test('instances on one database in two clusters say so, serve nothing, and recover', async t => {
    const [table, limits] = [new MemoryTable(), { beatMs: 100 }];
    const a = await new Instance({ connect: await runningNode(t) }, limits).start(t, table);
    await a.sessions.set(session('logged out'));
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
    await until('both have beaten often', () => table.rows.size === 2 && [...table.rows.values()].every(row => row.beat > 3));
    assert.ok(!table.rows.has('crashed'));
    assert.deepEqual([...a.lines, ...b.lines], []);
});

test('a node that stays alone despite join warns', async t => {
    const port = await takePort(t);
    await port.close();
    const a = await new Instance({ bind: port.address, join: [port.address] }, { aloneMs: 20 }).start(t);
    await until('it warns', () => a.logged(/^warn: the node is alone/).length);
});
