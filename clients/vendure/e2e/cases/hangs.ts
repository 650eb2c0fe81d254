import assert from 'node:assert/strict';
import { it } from 'node:test';

import type { Instance } from '../harness/instance';
import type { Shop } from '../harness/shop';
import { deadlineMs } from '../harness/until';
import { Visitor } from '../harness/visitor';

/** Adds the tests in which a process hangs. `settle` waits until the cluster is whole again. */
export function testHangs(shop: Shop, [a, b, c]: Instance[], settle: () => Promise<void>): void {
    /** The server `viewer` waits for its cache meanwhile, so that a busy machine hides no wrong hit. */
    async function whileHanging(ids: number[], viewer: Instance, step: () => Promise<void>): Promise<void> {
        await viewer.ask('setPatience', deadlineMs);
        ids.forEach(id => process.kill(id, 'SIGSTOP'));
        try {
            await step();
        } finally {
            ids.forEach(id => process.kill(id, 'SIGCONT'));
        }
        await shop.observe(settle);
    }

    it('one instance hangs: guests add a first item on a second, and see it on the third', async () => {
        const guests = Array.from({ length: 6 }, () => new Visitor(shop));
        await shop.observe(async () => {
            for (const instance of [b, b, a, c]) {
                await Promise.all(guests.map(guest => guest.cart(instance)));
            }
        });
        await whileHanging([Number(a.child.process.pid), await a.node()], c, async () => {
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
        await whileHanging([await a.node()], b, async () => {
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
