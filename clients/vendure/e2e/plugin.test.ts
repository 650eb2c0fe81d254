import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { testBuyers } from './cases/buyers';
import { testChores } from './cases/chores';
import { testHangs } from './cases/hangs';
import { testPermissions } from './cases/permissions';
import { repeatedWithinMs, testLostCommits, testManyLogouts, testOldSnapshot, testScript, testTransactions } from './cases/transactions';
import { conditionsOf, untilBackedUp } from './harness/cluster';
import type { Instance } from './harness/instance';
import { freePort } from './harness/ports';
import { testSessions } from './harness/sessions';
import { assertEnds, type Login, Shop } from './harness/shop';
import { Visitor } from './harness/visitor';

describe('three servers and a worker with the plugin', () => {
    const shop = new Shop();
    const a = shop.add('a', 'server');
    const b = shop.add('b', 'server');
    const c = shop.add('c', 'server', { poolSize: 2 });
    const worker = shop.add('worker', 'worker');
    const http = new Map<Instance, string>();

    shop.settle = settle;

    before(async () => {
        const secret = randomBytes(32).toString('base64');
        for (const instance of shop.instances) {
            http.set(instance, `127.0.0.1:${String(await freePort())}`);
            instance.use({ plugin: { secret, bind: '127.0.0.1:0', http: http.get(instance) } });
        }
        await shop.start();
        await settle();
    });
    after(async () => {
        console.log(shop.latencies().join('\n'));
        await shop.stop();
    });

    /** Waits until the running instances are one cluster that survives a crash, and the worker is its client. */
    function settle(): Promise<void> {
        const running = [...http].filter(([instance]) => instance.child.running);
        return untilBackedUp(running.map(([, address]) => address), 1);
    }

    it('a new shop is green, also after a new role and 24 guests', async () => {
        const assertGreen = async (): Promise<void> => assert.deepEqual(await conditionsOf(http.get(a) ?? ''), []);
        await assertGreen();
        await shop.administer(a, 'mutation { createRole(input: { code: "new", description: "", permissions: [] }) { id } }');
        await Promise.all(Array.from({ length: 24 }, (_, i) => new Visitor(shop).cart([a, b, c][i % 3])));
        await assertGreen();
    });

    // The others forget a dead instance after a minute, which passes during the next tests.
    describe('the worker as a script', () => {
        before(() => worker.ask('setValue', 'one-time code', { code: 42 }));
        after(() => worker.start().then(settle));
        testScript(shop, worker, a);
    });

    testSessions(shop, a, b);
    testBuyers(shop, [a, b, c]);
    testPermissions(shop, a, b);
    testChores(shop, a, b);
    testTransactions(shop, a, c);
    testOldSnapshot(shop, c, 'REPEATABLE READ');
    testOldSnapshot(shop, c, 'SERIALIZABLE');
    testLostCommits(shop, a, c);
    testManyLogouts(shop, a, b);
    testHangs(shop, [a, b, c]);

    it('the worker sees the logins and logouts of the servers', async () => {
        const login = await shop.newLogin(a);
        await shop.assertCached(worker, login);
        await shop.logOut(b, login);
        await shop.assertRejected(worker, login);
    });

    it('a session comes back whole, and its date is a Date', async () => {
        const { user, token } = await shop.newLogin(a);
        const session = await b.ask('cachedSession', token);
        assert.ok(session?.expires instanceof Date);
        assert.deepEqual(session.expires, await b.ask('expiryInDatabase', token));
        assert.equal(session.user?.identifier, user);
        assert.equal(typeof session.user.id, 'number');
        assert.equal(session.apiType, 'admin');
    });

    it('CacheService shares values and tags between servers and worker', async () => {
        async function assertValues(want: Record<string, unknown>): Promise<void> {
            for (const instance of shop.instances) {
                for (const [key, value] of Object.entries(want)) {
                    assert.deepEqual(await instance.ask('getValue', key), value, `${key} on ${instance.name}`);
                }
            }
        }
        const [shoe, hat, rate] = [{ price: 90 }, { price: 20 }, { zone: 'Österreich', from: new Date('2030-01-01') }];
        await a.ask('setValue', 'shoe', shoe, { tags: ['product', 'sale'] });
        await b.ask('setValue', 'hat', hat, { tags: ['product'], ttl: 3_600_000 });
        await worker.ask('setValue', 'rate', rate);
        await assertValues({ shoe, hat, rate });

        await worker.ask('invalidateTags', ['sale']);
        await assertValues({ shoe: undefined, hat, rate });

        await b.ask('setValue', 'shoe', shoe, { tags: ['sale'] });
        await a.ask('invalidateTags', ['product']);
        await assertValues({ shoe, hat: undefined, rate });

        await b.ask('deleteValue', 'rate');
        await assertValues({ shoe, rate: undefined });
    });

    describe('when processes end', () => {
        const logins: Login[] = [];
        let leavers: Login[];
        let clerk: Login;

        before(async () => {
            clerk = await shop.newClerk(a);
            leavers = [await shop.newLogin(a), await shop.newLogin(a)];
            // So many that each node owns some.
            logins.push(await shop.newLogin(a));
            while (logins.length < 30) {
                logins.push(await shop.logIn(a, logins[0].user));
            }
        });

        it('a server dies at the commits of a logout and a revocation: they hold within 3 s, no orphan is left, and no other session is lost', async () => {
            const [node, leaving] = [await b.node(), leavers[0]];
            const resume = await b.hold('commit', () => Promise.allSettled([shop.logOut(b, leaving), b.rest('revokeRoles', clerk.user)]), 2);
            await shop.untilCached(a, leaving);
            await shop.untilCached(a, clerk);
            assert.ok(await a.readsProducts(clerk.token));
            await b.ask('loseCommits', 2, 'die');
            await resume().catch(() => undefined); // it may die before it confirms that the gate is open
            await b.child.stop();
            await Promise.all([a.rest('revokeRoles', clerk.user), sleep(repeatedWithinMs), assertEnds(node)]);
            assert.equal((await shop.observe(() => a.readsProducts(clerk.token))).result, false);
            await shop.assertRejected(a, leaving);
            await shop.assertCached(a, ...logins);
            await b.start();
            await shop.assertCached(b, ...logins);
            await settle();
        });

        it('a killed node is started again, a logout meanwhile holds, and no other session is lost', async () => {
            const [killed, leaving] = [await a.node(), leavers[1]];
            await shop.untilCached(b, leaving);
            process.kill(killed, 'SIGKILL');
            await shop.logOut(a, leaving);
            assert.equal(await b.userOf(leaving.token), undefined);
            await a.child.until('has a new node', async () => (await a.child.children()).some(id => id !== killed));
            await settle();
            await a.child.until('uses its new node', () => a.ask('cachedSession', logins[0].token));
            await shop.assertCached(a, ...logins);
            await shop.assertRejected(b, leaving);
        });

        it('neither the script nor these faults have removed a value of CacheService', async () => {
            // The killed server has a row of its own, and may have lost it already.
            await c.child.until('has forgotten the script', async () => (await c.ask('instanceRows')) <= shop.instances.length + 1);
            assert.deepEqual(await c.ask('getValue', 'one-time code'), { code: 42 });
        });

        it('no session is read again when every server restarts in turn', async () => {
            for (const instance of [a, b, c]) {
                const node = await instance.node();
                await instance.child.stop('SIGTERM');
                await assertEnds(node);
                await instance.start();
                await shop.assertCached(instance, ...logins);
                await settle();
            }
        });
    });

    it('no node has taken the shop for a client that misuses it', () => {
        const lines = shop.instances.flatMap(instance => instance.history).flatMap(child => child.lines);
        assert.deepEqual(lines.filter(line => /deleted_key_rewritten|refusals_in_doubt|matched no key/.test(line)), []);
    });

    it('no log has a token', () => {
        shop.assertNoTokenLogged();
    });
});
