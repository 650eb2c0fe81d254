import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Pool } from '../src/pool';
import { defaultLimits } from '../src/time';
import { assertOneCluster, Instance, MemoryTable, notingBinary, session, until, user } from './harness';

const wantedRaces = 2000;
const patientMs = 60_000;
const tokens = Array.from({ length: 24 }, (_, i) => `token-${i}`);

/** A session in the database. Its version is its ID. */
interface Row {
    version: number;
    /** The change to this version has had its response, so an older one is stale. */
    answered: number;
    /** How many queries have read it, and have not returned yet. */
    reading: number;
}

/** Three instances fill and remove sessions while their nodes are paused and killed in turn. It ends at the first stale session. */
async function race(t: TestContext): Promise<{ races: number; hits: number; stale: number; faults: number }> {
    const table = new MemoryTable();
    const nodes = [0, 1, 2].map(() => notingBinary(t));
    const instances: Instance[] = [];
    for (const { path } of nodes) {
        instances.push(await new Instance({ binary: path }, { ...defaultLimits, behindMs: patientMs, trustMs: 300 }).start(t, table));
    }
    await assertOneCluster(instances);

    let seed = 1;
    const random = (limit: number): number => (seed = (seed * 48271) % 0x7fffffff) % limit;
    const anyInstance = (): Instance => instances[random(instances.length)] ?? assert.fail();
    const rows = new Map(tokens.map((token): [string, Row] => [token, { version: 0, answered: 0, reading: 0 }]));
    const rowOf = (token: string): Row => rows.get(token) ?? assert.fail();
    for (const instance of instances) {
        instance.query = async token => {
            const row = rowOf(token);
            const read = session(token, { id: row.version, user: user(token) });
            row.reading++;
            await sleep(random(40));
            row.reading--;
            return read;
        };
    }

    const seen = { races: 0, hits: 0, stale: 0, faults: 0 };
    const goesOn = (): boolean => seen.stale === 0 && (seen.races < wantedRaces || seen.faults < 4);
    // No fill starts while an instance is behind, and on a busy machine the changes alone would keep it behind. So
    // instances fall behind only during a fault, and changes wait for them to catch up after it.
    let isFaulty = false;
    const setFaulty = async (value: boolean): Promise<void> => {
        isFaulty = value;
        instances.forEach(({ limits }) => (limits.behindMs = value ? 100 : patientMs));
        await Promise.all(instances.map(({ client }) => client.lag.settled()));
    };
    const read = async (token: string): Promise<void> => {
        while (goesOn()) {
            const { answered } = rowOf(token);
            const found = await anyInstance().sessions.get(token);
            seen.stale += found && Number(found.id) < answered ? 1 : 0;
            await sleep(random(20));
        }
    };
    const change = async (token: string): Promise<void> => {
        const row = rowOf(token);
        while (goesOn()) {
            await sleep(random(80));
            const { client, sessions } = anyInstance();
            await until('it has caught up', () => isFaulty || client.lag.stats.caughtUp === client.lag.stats.fellBehind);
            const kind = random(100);
            seen.races += row.reading > 0 ? 1 : 0;
            row.version++;
            if (kind < 15) {
                await sessions.set(session(token, { id: row.version, user: user(token) }));
            } else {
                void client.sessions.remove(kind < 16 ? { kind: 'clear', name: '' } : { kind: kind < 22 ? 'tag' : 'delete', name: token });
            }
            await client.lag.settled();
            row.answered = row.version;
        }
    };
    const disturb = async (): Promise<void> => {
        while (goesOn()) {
            const races = seen.races;
            await until('more fills have raced', () => seen.races > races + wantedRaces / 8 || !goesOn());
            if (!goesOn()) {
                return;
            }
            await setFaulty(true);
            const victim = seen.faults % nodes.length;
            const { pid } = nodes[victim]?.last() ?? assert.fail();
            if (seen.faults % 2 === 0) {
                process.kill(pid, 'SIGSTOP');
                await sleep(seen.faults % 4 === 0 ? 3000 : 400); // the others take over after the first, but not after the second
                process.kill(pid, 'SIGCONT');
            } else {
                process.kill(pid, 'SIGKILL');
                await until('it has a new node', () => nodes[victim]?.last().pid !== pid);
            }
            await assertOneCluster(instances);
            await setFaulty(false);
            seen.faults++;
        }
    };
    await Promise.all([disturb(), ...tokens.flatMap(token => [read(token), read(token), change(token)])]);
    seen.hits = instances.reduce((sum, { client }) => sum + client.stats().sessions.hits, 0);
    t.diagnostic(JSON.stringify(seen));
    return seen;
}

test('slow fills race removals while nodes are paused and killed, and no session is stale', async t => {
    const { stale, hits } = await race(t);
    assert.equal(stale, 0);
    assert.ok(hits > 100, `only ${hits} gets were hits`);
});

test('the same race finds a stale session if a fill ignores its lease', async t => {
    const send = Reflect.get(Pool.prototype, 'send');
    t.mock.method(Pool.prototype, 'send', function (this: Pool, command: Command, sendBy?: number) {
        const [name, , , key = '', , ...value] = command;
        return send.call(this, name === 'EVAL' ? ['SET', key, ...value] : command, sendBy);
    });
    assert.ok((await race(t)).stale > 0);
});
