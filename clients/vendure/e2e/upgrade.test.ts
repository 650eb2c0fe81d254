import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { type Login, Shop } from './harness/shop';
import { isLong } from './harness/until';

describe('a rolling deploy from the plugin of v0.15.0', { skip: !isLong && 'needs PEERCACHE_TESTS=long' }, () => {
    const shop = new Shop();
    const b = shop.add('old', 'server');
    const leaving = shop.add('leaving', 'server');
    const a = shop.add('new', 'server');
    const ended: Login[] = [];

    before(async () => {
        const binary = require.resolve('released-node/peercache');
        [b, leaving].forEach(instance => instance.use({ package: 'released-plugin', plugin: { binary } }));
        a.use({ plugin: {} });
        await shop.start();
    });
    after(() => shop.stop());

    async function assertEnded(): Promise<void> {
        for (const { user, token } of ended) {
            for (const instance of [a, b]) {
                assert.equal((await shop.observe(() => instance.userOf(token))).result, undefined, `${instance.name} accepts ${user}`);
            }
        }
    }

    it('a logout holds against a slow request that outlasts an old instance', async () => {
        const login = await shop.newLogin(b);
        const resume = await shop.holdRead(b, login);
        await shop.observe(() => shop.logOut(leaving, login));
        ended.push(login);
        await leaving.child.stop('SIGTERM');
        assert.equal(await a.userOf(login.token), undefined);
        await resume();
        await assertEnded();
    });

    it('a logout on either version holds against a slow request on the old one, while the new one is asked for the token', async () => {
        for (const instance of [a, b]) {
            const login = await shop.newLogin(b);
            const resume = await shop.holdRead(b, login);
            // A logout ends all sessions of its user. The gate would hold one with the same token.
            const other = await shop.logIn(b, login.user);
            await shop.observe(() => shop.logOut(instance, other));
            ended.push(login, other);
            const asks = Array.from({ length: 10 }, () => a.userOf(login.token));
            await resume();
            assert.deepEqual(await Promise.all(asks), Array(10).fill(undefined));
        }
        await assertEnded();
    });

    it('a logout on the old version holds against a slow request on the new one', async () => {
        const login = await shop.newLogin(b);
        const resume = await a.hold(`read ${login.token}`, () => a.userOf(login.token));
        await shop.observe(() => shop.logOut(b, login));
        ended.push(login);
        await resume();
        await assertEnded();
    });

    it('after the deploy all logouts hold, and sessions are cached', async () => {
        const login = await shop.newLogin(b);
        await b.child.stop('SIGTERM');
        b.use({ plugin: {} });
        await b.start();
        await assertEnded();
        await shop.untilCached(a, login);
        await shop.assertCached(b, login);
    });
});
