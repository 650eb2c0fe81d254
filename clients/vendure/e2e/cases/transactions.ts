import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Instance } from '../harness/instance';
import type { Login, Shop } from '../harness/shop';
import { until } from '../harness/until';
import { Visitor } from '../harness/visitor';
import type { Isolation } from '../shop/custom';

/** How soon a change holds although nobody has heard of its commit. */
export const repeatedWithinMs = 3_000;

/** Adds the tests of plugins that use sessions and caches inside their transactions. With SQLite, a and b are the same. */
export function testTransactions(shop: Shop, a: Instance, b: Instance): void {
    const servers = [...new Set([a, b])];

    describe('transactions', () => {
        let login: Login;

        before(async () => {
            login = await shop.newUser(a);
        });

        it('on every connection of the pool, a transaction creates a session and finds it', async () => {
            for (const server of servers) {
                const { result } = await shop.observe(() => server.ask('impersonate', login.user, server.connections));
                assert.deepEqual(result, Array(server.connections).fill(login.user));
            }
        });

        it('such a session is unknown after a rollback', async () => {
            await shop.assertRejected(a, { ...login, token: await a.ask('impersonateAndFail', login.user) });
        });

        it('on every connection of the pool, a transaction of 6 s finds a cached session', async () => {
            const lookUp = (): Promise<unknown[]> => Promise.all(servers.map(server => server.ask('lookUpLate', login.token, server.connections, 6_000)));
            const { result } = await until('the cache answers in time', async () => {
                await shop.untilCached(a, login);
                const seen = await shop.observe(lookUp);
                return !seen.disturbed && seen;
            });
            assert.deepEqual(result, servers.map(server => Array<string>(server.connections).fill(login.user)));
        });

        for (const ending of ['query, delete, commit', 'delete, query, commit'] as const) {
            it(`a plugin ends a session beside a page: ${ending}`, async () => {
                const leaving = await shop.newUser(a);
                const resume = await b.hold('commit', () => b.rest('endSession', leaving.token, ending));
                if (a !== b) {
                    await shop.untilCached(a, leaving);
                }
                await resume();
                await shop.assertRejected(a, leaving);
                await shop.assertRejected(b, leaving);
            });
        }

        it('a customer changes the e-mail address, and the session has the new one', async () => {
            const buyer = new Visitor(shop);
            await buyer.register(a);
            await buyer.logIn(a);
            await buyer.page(a); // the first request sets the session's channel, which would remove it anyway
            await until('the session is cached', async () => (await shop.observe(() => b.ask('userOf', buyer.token))).queries === 0);
            await buyer.mutate(a, 'requestUpdateCustomerEmailAddress(password: "a password", newEmailAddress: "new@shop.example")', 'Success');
            await shop.observeInTime(() => b.ask('userOf', buyer.token), 'new@shop.example', 'the session has the old address');
        });
    });
}

export function testOldSnapshot(shop: Shop, server: Instance, isolation: Isolation): void {
    it(`a loader with an old snapshot caches nothing, and the next one does (${isolation ?? 'the default level'})`, async () => {
        await until('the new price is cached', async () => {
            const [first, second] = (await shop.observe(() => server.ask('priceAfterOldLoad', isolation))).result;
            assert.equal(first, 'new');
            return second === 'new'; // a busy machine may fail the fill
        });
    });
}

/** Adds the test in which server b never hears the answers to its commits. */
export function testLostCommits(shop: Shop, a: Instance, b: Instance): void {
    it('the answers to commits are lost, beside pages: a revocation and a logout hold within 3 s, and no other session is lost', async () => {
        const [clerk, leaving, bystander] = [await shop.newClerk(a), await shop.newUser(a), await shop.newUser(a)];
        const resume = await b.hold('commit', () => Promise.allSettled([b.rest('revokeRoles', clerk.user), b.rest('endSession', leaving.token, 'save')]), 2);
        for (const login of [clerk, leaving, bystander]) {
            await shop.untilCached(a, login);
        }
        assert.ok(await a.readsProducts(clerk.token));
        await b.ask('loseCommits', 2, 'fail');
        assert.deepEqual((await resume()).map(({ status }) => status), ['rejected', 'rejected']);
        await Promise.all([a.rest('revokeRoles', clerk.user), sleep(repeatedWithinMs)]); // the repetition finds nothing to change
        await shop.observeInTime(() => a.readsProducts(clerk.token), false, 'the permission stays');
        await shop.assertRejected(a, leaving);
        await shop.assertCached(a, bystander);
        await a.child.until('has deleted the rows with the removals', async () => (await a.ask('removalRows')) === 0);
    });
}

/** Adds the test in which the worker is a script. It is not running afterwards. */
export function testScript(shop: Shop, script: Instance, server: Instance): void {
    it('a script revokes a role and calls process.exit(): that holds, and the cache stays on', async () => {
        const [clerk, bystander] = [await shop.newClerk(server), await shop.newUser(server)];
        await shop.untilCached(server, clerk);
        assert.ok(await server.readsProducts(clerk.token));
        await script.ask('revokeRolesAndExit', clerk.user);
        await until('the script has ended', () => Promise.resolve(!script.child.running));
        assert.equal((await shop.observe(() => server.readsProducts(clerk.token))).result, false);
        await sleep(repeatedWithinMs); // by then, the server has read what the script has left in the table
        const { queries } = await shop.observe(() => server.userOf(bystander.token));
        assert.deepEqual([queries, (await server.ask('stats'))?.instancesBehind], [0, 0]);
    });
}

/** Adds the test of the hit rate on b, while users log out on a. */
export function testManyLogouts(shop: Shop, a: Instance, b: Instance): void {
    it('beside 20 logouts a second, at least nine in ten lookups of other users hit', async t => {
        const { hits, lookups, rate } = await until('the cache answers in time', async () => {
            const [bystander, ...leavers] = await shop.newUsers(a, 81);
            await shop.untilCached(b, bystander);
            let [isOver, lookups] = [false, 0];
            const browse = async (): Promise<void> => {
                for (; !isOver; lookups++) {
                    assert.equal(await b.rest('userOf', bystander.token), bystander.user);
                    await sleep(10);
                }
            };
            // Each of two queues logs out ten users a second, or without a pause on a machine that is too slow for that.
            const queue = async (): Promise<void> => {
                for (let login = leavers.pop(); login; login = leavers.pop()) {
                    await Promise.all([shop.logOut(a, login), sleep(100)]);
                }
            };
            const logOut = (): Promise<unknown> => Promise.all([queue(), queue()]);
            const [fellBehind, hits] = [(await a.ask('stats'))?.fellBehind, Number((await b.ask('stats'))?.sessions.hits)];
            const [logouts, start] = [leavers.length, performance.now()];
            await shop.observe(() => Promise.all([browse(), logOut().finally(() => (isOver = true))]));
            const rate = (1000 * logouts) / (performance.now() - start);
            // A machine on which a removal takes 0.5 s says nothing about logouts.
            return (await a.ask('stats'))?.fellBehind === fellBehind && { hits: Number((await b.ask('stats'))?.sessions.hits) - hits, lookups, rate };
        });
        t.diagnostic(`${String(hits)} of ${String(lookups)} lookups hit, beside ${rate.toFixed(1)} logouts a second`);
        assert.ok(hits >= 0.9 * lookups);
    });
}
