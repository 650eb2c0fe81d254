import assert from 'node:assert/strict';
import { it } from 'node:test';

import type { Instance } from './instance';
import type { Shop } from './shop';
import { until } from './until';

/** Adds the tests that every shared session cache must pass. */
export function testSessions(shop: Shop, a: Instance, b: Instance): void {
    const bothWays = [
        [a, b],
        [b, a],
    ];

    it('a login on one instance is served by the other without a session query', async () => {
        for (const [one, other] of bothWays) {
            await shop.assertCached(other, await shop.newLogin(one));
        }
    });

    it("a guest's session is served by the other instance without a session query", async () => {
        // The shop answers with a new token unless it knows the given one.
        const visit = async (instance: Instance, token?: string): Promise<string | undefined> =>
            (await instance.request(token, '{ activeOrder { id } }', 'shop')).token;
        const token = await visit(a);
        assert.ok(token);
        await until('a has cached the session', async () => (await shop.observe(() => visit(a, token))).queries === 0);
        const { queries } = await shop.observeInTime(() => visit(b, token), undefined, 'b does not know the guest');
        assert.equal(queries, 0);
    });

    // Since 3.9, Vendure deletes the cached session for this, although the session goes on.
    it("a guest's new order is found by the other instance", async () => {
        const query = '{ activeOrder { id } }';
        const { token } = await a.request(undefined, query, 'shop');
        assert.ok(token);
        const hasOrder = async (instance: Instance): Promise<boolean> =>
            Boolean((await instance.request<{ activeOrder: unknown }>(token, query, 'shop')).data?.activeOrder);
        await until('b has cached the session', async () => (await shop.observe(() => hasOrder(b))).queries === 0);

        // Even an unknown coupon begins an order, and it needs no product.
        await shop.observe(() => a.request(token, 'mutation { applyCouponCode(couponCode: "none") { __typename } }', 'shop'));
        for (const instance of [b, a]) {
            assert.ok(await hasOrder(instance), `${instance.name} does not know the order`);
        }
    });

    it('a logout on one instance is rejected by the other', async () => {
        for (const [one, other] of bothWays) {
            const login = await shop.newLogin(one);
            await shop.untilCached(other, login);
            await shop.observe(() => shop.logOut(one, login));
            await shop.assertRejected(other, login);
            await shop.assertRejected(one, login);
        }
    });

    it('a slow request that overlaps the logout does not bring the session back', async () => {
        for (const [one, other] of bothWays) {
            const login = await shop.newLogin(other);
            const resume = await shop.holdRead(other, login);
            await shop.observe(() => shop.logOut(one, login));

            const { result, calls } = await shop.observe(resume);
            assert.equal(result, login.user, 'the slow request must have found the session');
            assert.ok(calls.some(call => call.method === 'set'), 'the slow request must store the session after the logout');
            await shop.assertRejected(other, login);
            await shop.assertRejected(one, login);
        }
    });
}
