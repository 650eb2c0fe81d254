import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Shop } from './harness/shop';
import { longOnly } from './harness/until';

const requests = 100_000;
const rounds = 10;
const visitRequests = 10;

describe('a server with the plugin, for a long time', longOnly, () => {
    const shop = new Shop();
    const server = shop.add('a', 'server');
    server.use({ plugin: {} });
    before(() => shop.start());
    after(() => shop.stop());

    /** Logs in, views pages, logs out, and is refused. REST is cheaper than GraphQL. */
    async function visit(user: string, n: number): Promise<void> {
        const token = await server.rest('logIn', user);
        for (let page = 0; page < visitRequests - 3; page++) {
            assert.equal(await server.rest('userOf', token), user);
        }
        await (n % 5 ? server.rest('endSession', token, 'service') : shop.logOut(server, { token }));
        assert.equal(await server.rest('userOf', token), undefined);
    }

    it('over 100,000 requests with logins and logouts, the heap and the table of instances stop growing', async t => {
        const users = await shop.newUsers(server, 4);
        const heaps: number[] = [];
        for (let round = 0; round < rounds; round++) {
            const visitors = users.map(async ({ user }) => {
                for (let n = 0; n < requests / rounds / visitRequests / users.length; n++) {
                    await visit(user, n);
                }
            });
            await Promise.all(visitors);
            await server.ask('takeActivity');
            await server.child.until('has only its own row', async () => (await server.ask('instanceRows')) === 1);
            heaps.push(await server.ask('heapBytes'));
            console.log(`after ${String(((round + 1) * requests) / rounds)} requests, the heap has ${String(heaps[round])} bytes`);
        }
        // The first half warms up. In the second, keeping just the token of each visit would take 80 bytes a visit.
        const perVisit = (heaps[rounds - 1] - heaps[rounds / 2 - 1]) / (requests / 2 / visitRequests);
        t.diagnostic(`the heap has grown by ${perVisit.toFixed()} bytes a visit`);
        assert.ok(perVisit < 80);
    });
});
