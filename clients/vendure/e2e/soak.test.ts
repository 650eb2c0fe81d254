import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Shop } from './harness/shop';
import { longOnly } from './harness/until';

const requests = 100_000;
const rounds = 10;
const visitRequests = 10;

describe('two servers with the plugin, for a long time', longOnly, () => {
    const shop = new Shop();
    const servers = [shop.add('a', 'server'), shop.add('b', 'server')];
    servers.forEach(server => server.use({ plugin: {} }));
    before(() => shop.start());
    after(() => shop.stop());

    /** Logs in on one server, views pages on both, logs out on the other, and is refused. REST is cheaper than GraphQL. */
    async function visit(user: string, n: number): Promise<void> {
        const [one, other] = n % 2 ? servers : servers.toReversed();
        const token = await one.rest('logIn', user);
        for (let page = 0; page < visitRequests - 3; page++) {
            assert.equal(await servers[page % 2].rest('userOf', token), user);
        }
        await (n % 5 ? other.rest('endSession', token, 'service') : shop.logOut(other, { token }));
        assert.equal(await one.rest('userOf', token), undefined);
    }

    it('over 100,000 requests with logins and logouts, the heap and the table of instances stop growing', async t => {
        const users = await shop.newUsers(servers[0], 4);
        const heaps: number[][] = [];
        for (let round = 0; round < rounds; round++) {
            const visitors = users.map(async ({ user }) => {
                for (let n = 0; n < requests / rounds / visitRequests / users.length; n++) {
                    await visit(user, n);
                }
            });
            await Promise.all(visitors);
            await Promise.all(servers.map(server => server.ask('takeActivity')));
            await servers[0].child.until('has only the rows of the servers', async () => (await servers[0].ask('instanceRows')) === servers.length);
            heaps.push(await Promise.all(servers.map(server => server.ask('heapBytes'))));
            console.log(`after ${String(((round + 1) * requests) / rounds)} requests, the heaps have ${heaps[round].join(' and ')} bytes`);
        }
        // The first half warms up. In the second, keeping just the token of each visit would take 80 bytes a visit.
        const visits = requests / 2 / visitRequests;
        for (const [i, { name }] of servers.entries()) {
            const perVisit = (heaps[rounds - 1][i] - heaps[rounds / 2 - 1][i]) / visits;
            t.diagnostic(`${name} has grown by ${perVisit.toFixed()} bytes a visit`);
            assert.ok(perVisit < 80);
        }
    });
});
