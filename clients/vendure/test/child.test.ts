import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { assertOneCluster, defer, directory, Instance, MemoryTable, notingBinary, pair, session, setEnv, takePort, until } from './harness';

function socketDirectory(args: string): string {
    return dirname(/unix:(\S+)/.exec(args)?.[1] ?? assert.fail('there is no socket'));
}

test('a node that cannot start says why', async t => {
    await assert.rejects(new Instance({ memory: 'plenty' }).start(t), /the node cannot start: .*PEERCACHE_MEMORY "plenty"/);
    await assert.rejects(new Instance({ bind: '127.0.0.1:0', secret: 'short' }).start(t), /the node cannot start: .*PEERCACHE_SECRET/);
    await assert.rejects(new Instance({ binary: join(directory(t), 'absent') }).start(t), /the node cannot start: .*ENOENT/);
    await assert.rejects(new Instance({ bind: await takePort(t) }).start(t), /the node cannot start: .*address already in use/);
});

test('the socket is private, the secret is in no argument, and the log arrives', async t => {
    const [node, secret] = [notingBinary(t), randomBytes(32).toString('base64')];
    const table = new MemoryTable();
    const a = await new Instance({ binary: node.path, bind: '127.0.0.1:0', secret }).start(t, table);
    const { args } = node.last();
    assert.ok(!args.includes(secret));
    assert.equal(statSync(socketDirectory(args)).mode & 0o777, 0o700);
    await a.client.stop();
    assert.equal(a.logged(/^info: cluster: serving name=/).length, 1);
    assert.deepEqual(a.logged(/^error|variable/), []);
    assert.ok(!existsSync(socketDirectory(args)));
    assert.deepEqual([...table.rows.values()].map(row => row.ended), [true]);
});

test('the first node is killed, starts again, rejoins, and delivers the logout from meanwhile', async t => {
    const [node, table] = [notingBinary(t), new MemoryTable()];
    const a = await new Instance({ binary: node.path }).start(t, table);
    const b = await new Instance({}).start(t, table);
    await a.put(session('stays'));
    await a.put(session('goes'));
    const { pid, args } = node.last();
    renameSync(node.path, `${node.path}.away`);
    process.kill(pid, 'SIGKILL');
    await until('two restarts have failed', () => a.logged(/^error: the node cannot start.* again in 400 ms/).length);
    assert.equal(await a.sessions.get('stays'), undefined);
    await a.sessions.delete('goes');
    renameSync(`${node.path}.away`, node.path);
    await until('the logout is confirmed', () => a.client.stats().sessions.pendingRemovals === 0);
    assert.equal(await b.sessions.get('goes'), undefined);
    assert.ok(await a.sessions.get('stays'));
    assert.equal(a.client.stats().nodeRestarts, 1);
    assert.equal(a.logged(/^error: the node has ended: signal SIGKILL/).length, 1);
    assert.ok(!existsSync(socketDirectory(args)));
});

test('the shop starts although its temporary folder cannot be written', async t => {
    const file = join(directory(t), 'file'); // not even root can write into that
    writeFileSync(file, '');
    setEnv(t, { TMPDIR: file });
    const a = await new Instance({}).start(t);
    await a.put(session('token'));
    assert.ok(await a.sessions.get('token'));
    assert.deepEqual(a.logged(/^error/), []);
});

test('two instances start although both inherit a data folder, and say that it is not used', async t => {
    const folder = directory(t);
    setEnv(t, { PEERCACHE_DATA_DIR: folder });
    for (const instance of await pair(t)) {
        assert.equal(instance.logged(/^warn: PEERCACHE_DATA_DIR has no effect/).length, 1);
    }
    assert.deepEqual(readdirSync(folder), []);
});

test('a cleaner removes the socket: the node starts again, and every logout arrives', async t => {
    const [node, table] = [notingBinary(t), new MemoryTable()];
    const a = await new Instance({ binary: node.path }).start(t, table);
    const b = await new Instance({}).start(t, table);
    const tokens = Array.from({ length: 30 }, (_, i) => `token ${i}`);
    await Promise.all(['stays', ...tokens].map(token => b.put(session(token))));
    rmSync(socketDirectory(node.last().args), { recursive: true });
    await Promise.all(tokens.map(token => a.sessions.delete(token)));
    await until('it has started again', () => a.client.stats().nodeRestarts === 1 && a.client.stats().members === 2);
    await until('the logouts are confirmed', () => a.client.stats().sessions.pendingRemovals === 0);
    assert.deepEqual((await Promise.all(tokens.map(token => b.sessions.get(token)))).filter(Boolean), []);
    assert.ok(await b.sessions.get('stays'));
    assert.equal(a.logged(/^error: the node's socket is gone/).length, 1);
});

test('a node that hangs is replaced', async t => {
    const node = notingBinary(t);
    const a = await new Instance({ binary: node.path }, { beatMs: 100 }).start(t);
    const { pid } = node.last();
    process.kill(pid, 'SIGSTOP');
    a.limits.silentMs = 100;
    await until('it is noticed', () => a.logged(/^error: the node does not answer/).length);
    a.limits.silentMs = 60_000;
    await assertOneCluster([a]);
    assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
});

for (const ending of ['SIGKILL', 'Ctrl-C', 'by itself']) {
    test(`a shop ends ${ending === 'by itself' ? ending : `by ${ending}`}: its node leaves, and nothing remains`, async t => {
        const [node, table] = [notingBinary(t), new MemoryTable()];
        const other = await new Instance({ bind: '127.0.0.1:0' }).start(t, table);
        const shop = spawn(process.execPath, [join(__dirname, 'shop-process.js'), node.path, table.firstAddress(), ending], {
            detached: true,
            stdio: ['ignore', 'pipe', 'inherit'],
        });
        defer(t, () => shop.kill('SIGKILL'));
        const ended = (): boolean => shop.exitCode !== null || shop.signalCode !== null;
        await Promise.race([once(shop.stdout, 'data'), once(shop, 'close')]);
        if (ending === 'SIGKILL') {
            shop.kill('SIGKILL');
        } else if (ending === 'Ctrl-C') {
            process.kill(-Number(shop.pid), 'SIGINT'); // a terminal signals the whole group
        }
        await until('the shop has ended', ended);
        await until('the node has left', () => other.logged(/member left/).length);
        await until('the directory is gone', () => !existsSync(socketDirectory(node.last().args)));
        assert.ok(await other.sessions.get(ending === 'Ctrl-C' ? 'last request' : 'before'));
    });
}
