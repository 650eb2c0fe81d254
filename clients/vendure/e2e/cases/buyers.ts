import assert from 'node:assert/strict';
import { it } from 'node:test';

import { price } from '../harness/catalog';
import type { Instance } from '../harness/instance';
import { type Shop, vendureWaitsMs } from '../harness/shop';
import { until } from '../harness/until';
import { Visitor } from '../harness/visitor';

/** Adds the tests of carts, and of the queries that buyers cost. The last server has a pool of two connections. */
export function testBuyers(shop: Shop, servers: Instance[]): void {
    const [a, b, c] = servers;

    /** Returns the fewest lookups in three runs, or the first count within the limit. On a busy machine, a fill may arrive after the next request. */
    async function fewestLookups(limit: number, count: () => Promise<number | false>): Promise<number> {
        let fewest = Infinity;
        for (let run = 0; run < 3 && fewest > limit; run++) {
            fewest = Math.min(fewest, await until('the cache answers in time', count));
        }
        return fewest;
    }

    it('a guest with a cart views 30 pages with at most one session query', async t => {
        const fewest = await fewestLookups(1, async () => {
            const guest = new Visitor(shop);
            await guest.add(a);
            const { queries, disturbed } = await shop.observe(async () => {
                for (let i = 0; i < 30; i++) {
                    assert.equal((await guest.page(servers[i % servers.length])).items, 1);
                }
            });
            return !disturbed && queries;
        });
        t.diagnostic(`${String(fewest)} queries`);
        assert.ok(fewest <= 1);
    });

    it("a buyer's journey costs at most 0.5 session queries a request", async t => {
        const fewest = await fewestLookups(0.5, async () => {
            const buyer = new Visitor(shop);
            const { lookups, queries, disturbed } = await shop.observe(() => buyer.buy(servers));
            t.diagnostic(`${String(buyer.requests)} requests, ${String(lookups)} lookups, ${String(queries)} statements on the sessions in all`);
            return !disturbed && lookups / buyer.requests;
        });
        assert.ok(fewest > 0 && fewest <= 0.5, `${String(fewest)} a request`);
    });

    it('queries of 80 ms, for which Vendure does not wait, still fill the cache', async () => {
        await b.ask('delaySessionQueries', 80);
        try {
            const fewest = await fewestLookups(0, async () => {
                const guest = new Visitor(shop);
                await guest.add(a);
                const slow = await shop.observe(() => guest.cart(b), vendureWaitsMs);
                assert.equal(slow.result?.totalQuantity, 1);
                const next = await shop.observe(() => guest.cart(c));
                return !slow.disturbed && !next.disturbed && slow.lookups === 2 && next.lookups;
            });
            assert.equal(fewest, 0);
        } finally {
            await b.ask('delaySessionQueries', 0);
        }
    });

    it('a pool of two connections serves 16 guests at once', async () => {
        const shopping = Array.from({ length: 16 }, async () => {
            const guest = new Visitor(shop);
            await guest.cart(c);
            await guest.add(c);
            return (await guest.page(c)).items;
        });
        assert.deepEqual(await Promise.all(shopping), Array(16).fill(1));
    });

    testRaces(shop, a, b);
}

/** Adds the tests of a buyer's slow request beside another's change. */
export function testRaces(shop: Shop, a: Instance, b: Instance): void {
    it('one tab logs out while another adds a first item: the logout holds', async () => {
        const buyer = new Visitor(shop);
        await buyer.register(a);
        await buyer.logIn(a);
        assert.ok((await buyer.page(a)).isLoggedIn);
        const { token } = buyer;
        const add = `mutation { addItemToOrder(productVariantId: "${shop.catalog.plain}", quantity: 1) { __typename } }`;
        const resume = await b.hold(`change ${token}`, () => b.request(token, add, 'shop'));
        await shop.logOut(a, buyer, 'shop');
        await resume();
        for (const instance of [a, b]) {
            assert.equal((await shop.observe(() => instance.ask('userOf', token))).result, undefined);
        }
    });

    // On MariaDB, a request that is held before its lease still reads the old facet values, from its transaction's snapshot.
    for (const held of ['before', 'after']) {
        it(`a promotion ends while a request is held ${held} its lease: the product does not stay on sale`, async () => {
            const { variant } = shop.catalog.onSale;
            const [slow, next] = [new Visitor(shop), new Visitor(shop)];
            await shop.setFacetValues(a, [shop.catalog.sale]);
            await slow.cart(b);
            const resume = await b.hold(held === 'before' ? `change ${slow.token}` : 'facets', () => slow.add(b, variant));
            await shop.setFacetValues(a, []);
            await shop.observe(resume);
            if (held === 'after') {
                assert.equal((await slow.cart(b))?.subTotal, price / 2, 'the slow request must have read the old facet values');
            }
            await next.add(b, variant);
            assert.equal((await next.cart(b))?.subTotal, price);
        });
    }
}
