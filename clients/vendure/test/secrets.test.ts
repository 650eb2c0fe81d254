import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { patternFlags } from '../src/patterns';
import { directory, Instance, MemoryTable, runningNode, session, setEnv, until } from './harness';

const bind = '127.0.0.1:0';
const newSecret = (): string => randomBytes(32).toString('base64');

test('a forgotten secret is called that, on both sides', async t => {
    const table = new MemoryTable();
    const a = await new Instance({ bind, secret: newSecret() }).start(t, table);
    await assert.rejects(new Instance({}).start(t, table), /it has a secret, and this node has none/);
    await until('the other has logged it', () => a.logged(/refused/).length);
    assert.match(a.logged(/refused/).join(), /it has no secret, and this node has one/);
});

test('an instance with a secret says that the running ones have none', async t => {
    const table = new MemoryTable();
    await new Instance({}).start(t, table);
    await assert.rejects(new Instance({ bind, secret: newSecret() }).start(t, table), /it has no secret, and this node has one/);
});

for (const way of ['the variable', 'a file beside the variable']) {
    test(`the secret is rotated with ${way}, and no session is lost`, async t => {
        const [table, old, next, file] = [new MemoryTable(), newSecret(), newSecret(), join(directory(t), 'secret')];
        const start = (...secrets: string[]): Promise<Instance> => {
            const hasFile = way !== 'the variable' && secrets[0] !== old;
            writeFileSync(`${file}${secrets.length}`, secrets.join('\n'));
            setEnv(t, { PEERCACHE_SECRET: hasFile ? old : secrets.join(), PEERCACHE_SECRET_FILE: hasFile ? `${file}${secrets.length}` : '' });
            return new Instance({ bind, secret: process.env.PEERCACHE_SECRET }).start(t, table);
        };
        let running = await start(old);
        await running.put(session('stays'));
        for (const secrets of [[next, old], [next]]) {
            const successor = await start(...secrets);
            await running.client.stop();
            running = successor;
        }
        assert.ok(await running.sessions.get('stays'));
    });
}

test('a secret file that the option overrides is named in a warning', async t => {
    setEnv(t, { PEERCACHE_SECRET_FILE: join(directory(t), 'absent') });
    const a = await new Instance({ bind, secret: newSecret() }).start(t);
    assert.equal(a.logged(/^warn: PEERCACHE_SECRET_FILE has no effect/).length, 1);
});

test('connect takes a password as it was generated, encoded, or in a variable with quotes', async t => {
    const password = '12/a+b?c#d@e%f:g=';
    setEnv(t, { PEERCACHE_REDIS_PASSWORD: `"${password}"` });
    const address = await runningNode(t, patternFlags, '127.0.0.1:0');
    await new Instance({ connect: address }).start(t);
    setEnv(t, { PEERCACHE_REDIS_PASSWORD: '' });
    for (const start of [`redis://:${password}`, `redis://default:${password}`, `redis://:${encodeURIComponent(password)}`, `:${password}`]) {
        await new Instance({ connect: `${start}@${address}` }).start(t);
    }
    await assert.rejects(new Instance({ connect: `redis://:wrong/one@${address}` }).start(t), /WRONGPASS/);
});
