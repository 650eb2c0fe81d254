import assert from 'node:assert/strict';
import { it } from 'node:test';

import { price } from '../harness/catalog';
import type { Instance } from '../harness/instance';
import type { Shop } from '../harness/shop';
import { deadlineMs, until } from '../harness/until';
import { Visitor } from '../harness/visitor';
import type { Ending } from '../shop/custom';

/** The server `viewer` waits for its cache meanwhile, so that a busy machine hides no wrong hit. */
async function whileHanging(shop: Shop, ids: number[], viewer: Instance, step: () => Promise<void>): Promise<void> {
    await viewer.ask('setPatience', deadlineMs);
    ids.forEach(id => process.kill(id, 'SIGSTOP'));
    try {
        await step();
    } finally {
        ids.forEach(id => process.kill(id, 'SIGCONT'));
    }
    await shop.observe(shop.settle);
}

/** Adds the tests in which the node of server a hangs. Each change is the first of its hang, so a is not behind yet. */
export function testHungNode(shop: Shop, a: Instance, b: Instance): void {
    it('a sale ends on a server whose node hangs: the other charges the new price', async () => {
        const subTotal = async (): Promise<number | undefined> => {
            const buyer = new Visitor(shop);
            await buyer.add(b, shop.catalog.onSale.variant);
            return (await buyer.cart(b))?.subTotal;
        };
        await shop.setFacetValues(a, [shop.catalog.sale]);
        await until('the sale is cached', async () => {
            const misses = (await b.ask('stats'))?.cache.misses;
            assert.equal(await subTotal(), price / 2);
            return (await b.ask('stats'))?.cache.misses === misses;
        });
        await whileHanging(shop, [await a.node()], b, async () => {
            await shop.setFacetValues(a, []);
            await a.request(undefined, 'mutation { __typename }'); // its response waits for all earlier removals
            assert.equal(await subTotal(), price);
        });
    });

    it("a logout by REST holds with its response, although its instance's node hangs", async () => {
        // One logout ends so many sessions that the hung node does not own them all. More requests would slow each other
        // down, until even a response that does not wait comes late enough.
        const [{ user, token }, other] = await shop.newUsers(a, 2);
        const tokens = [token, ...(await Promise.all([1, 2, 3, 4].map(() => a.rest('logIn', user))))];
        for (const login of [other, ...tokens.map(token => ({ user, token }))]) {
            await shop.untilCached(b, login);
        }
        const usersAfter = async (ending: Ending, ended: string[]): Promise<unknown[]> => {
            await a.rest('endSession', ended[0], ending);
            return Promise.all(ended.map(token => b.rest('userOf', token)));
        };
        await whileHanging(shop, [await a.node()], b, async () => {
            const users = await Promise.all([usersAfter('service', tokens), usersAfter('query, commit, delete', [other.token])]);
            assert.deepEqual(users.flat().filter(Boolean), []);
        });
    });
}

/** Adds the tests in which a process hangs. */
export function testHangs(shop: Shop, [a, b, c]: Instance[]): void {
    testHungNode(shop, a, b);

    it('one instance hangs: guests add a first item on a second, and see it on the third', async () => {
        const guests = Array.from({ length: 6 }, () => new Visitor(shop));
        await shop.observe(async () => {
            for (const instance of [b, b, a, c]) {
                await Promise.all(guests.map(guest => guest.cart(instance)));
            }
        });
        await whileHanging(shop, [Number(a.child.process.pid), await a.node()], c, async () => {
            const carts = guests.map(guest => guest.add(b).then(() => guest.cart(c)));
            assert.deepEqual((await Promise.all(carts)).map(cart => cart?.totalQuantity), Array(6).fill(1));
        });
    });

    it("a logout holds everywhere once it has its response, although its instance's node hangs", async t => {
        const logins = [await shop.newLogin(a), await shop.newLogin(a)];
        for (const login of logins) {
            await shop.untilCached(b, login);
        }
        const [before, logged] = [await a.ask('stats'), a.child.lines.length];
        await whileHanging(shop, [await a.node()], b, async () => {
            for (const login of logins) {
                const start = performance.now();
                await shop.logOut(a, login);
                t.diagnostic(`the logout took ${(performance.now() - start).toFixed()} ms`);
                assert.equal(await b.userOf(login.token), undefined);
            }
            assert.ok((await b.ask('stats'))?.instancesBehind);
        });
        const after = await a.ask('stats');
        assert.ok(before && after && after.fellBehind > before.fellBehind);
        assert.equal(after.caughtUp, after.fellBehind);
        assert.ok(a.child.lines.slice(logged).some(line => line.includes('this instance is behind')));
        for (const login of logins) {
            await shop.assertRejected(b, login);
        }
    });
}
