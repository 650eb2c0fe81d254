import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import type { Instance } from './harness/instance';
import { type Login, Shop } from './harness/shop';
import { longOnly } from './harness/until';

describe('a rolling deploy from the plugin of v0.16.0, and back', longOnly, () => {
    const shop = new Shop();
    const a = shop.add('a', 'server');
    const b = shop.add('b', 'server');
    const staying: Login[] = [];
    const ended: Login[] = [];

    function use(instance: Instance, version: 'old' | 'new'): void {
        instance.use(version === 'new' ? { plugin: {} } : { package: 'released-plugin', plugin: { binary: require.resolve('released-node/peercache') } });
    }

    before(async () => {
        shop.instances.forEach(instance => use(instance, 'old'));
        await shop.start();
        staying.push(...(await shop.newUsers(a, 10)));
    });
    after(() => shop.stop());

    async function assertLogins(): Promise<void> {
        for (const instance of [a, b]) {
            for (const login of staying) {
                await shop.untilCached(instance, login);
            }
            for (const login of ended) {
                await shop.assertRejected(instance, login);
            }
        }
    }

    const steps = [[a, b, 'new'], [b, a, 'new'], [a, b, 'old'], [b, a, 'old']] as const;
    for (const [replaced, other, version] of steps) {
        it(`${replaced.name} gets the ${version} plugin: a logout holds against a request that outlasts the process, and nobody is logged out`, async () => {
            const login = await shop.newUser(other);
            const resume = await shop.holdRead(other, login);
            await shop.logOut(replaced, login);
            ended.push(login);
            await replaced.child.stop('SIGTERM');
            assert.equal(await other.userOf(staying[0].token), staying[0].user);
            use(replaced, version);
            await resume();
            await replaced.start();
            await assertLogins();
        });

        it('a logout on either server then holds against a slow request on the other', async () => {
            for (const [one, slow] of [[a, b], [b, a]]) {
                const login = await shop.newUser(slow);
                const resume = await shop.holdRead(slow, login);
                await shop.logOut(one, login);
                ended.push(login);
                await resume();
            }
            staying.push(await shop.newUser(replaced));
            await assertLogins();
        });
    }
});
