import assert from 'node:assert/strict';
import { before, describe, it } from 'node:test';

import type { Instance } from '../harness/instance';
import type { Login, Shop } from '../harness/shop';
import { Visitor } from '../harness/visitor';

/** Adds the tests of what plugins and scheduled tasks do. */
export function testChores(shop: Shop, a: Instance, b: Instance): void {
    describe('chores', () => {
        let bystander: Login;

        before(async () => {
            bystander = await shop.newLogin(b);
        });

        async function assertClearsNothing(chore: () => Promise<unknown>): Promise<void> {
            await shop.untilCached(b, bystander);
            await a.ask('setValue', 'bystander', { kept: true }, { tags: ['any'] });
            await chore();
            await shop.assertCached(b, bystander);
            assert.deepEqual(await b.ask('getValue', 'bystander'), { kept: true });
        }

        it('importing 110 customers with savepoints clears no cache', () => assertClearsNothing(() => a.ask('importCustomers', 110)));

        it("a buyer's registration, login and payment clear no cache", () => assertClearsNothing(() => new Visitor(shop).buy([a, b])));

        it('the nightly cleaning of sessions clears no cache', () =>
            assertClearsNothing(async () => assert.equal(await a.ask('cleanSessions', 150), 150)));

        it('rotating an API key clears no cache, and ends the old key', () =>
            assertClearsNothing(async () => {
                const create = 'mutation { key: createApiKey(input: { roleIds: ["1"], translations: [{ languageCode: en, name: "key" }] }) { apiKey entityId } }';
                const { key } = await shop.administer<{ key: { apiKey: string; entityId: string } }>(a, create);
                const works = async (apiKey: string): Promise<boolean> => Boolean((await b.request({ apiKey }, '{ products { totalItems } }')).data);
                assert.ok(await works(key.apiKey));
                const { next } = await shop.administer<{ next: { apiKey: string } }>(a, `mutation { next: rotateApiKey(id: "${key.entityId}") { apiKey } }`);
                assert.deepEqual([await works(key.apiKey), await works(next.apiKey)], [false, true]);
            }));

        it('a plugin copies a session under a new token', async () => {
            const copy = { user: bystander.user, token: await a.ask('copySession', bystander.token) };
            await shop.untilCached(b, copy);
            await shop.assertCached(a, copy, bystander);
        });

        it('a REST handler answers, fails, and checks headersSent: the process lives', async () => {
            const response = await fetch(`${a.url}/answer-and-fail`);
            assert.deepEqual([response.status, await response.text()], [200, 'done']);
            await shop.assertCached(a, bystander);
        });
    });
}
