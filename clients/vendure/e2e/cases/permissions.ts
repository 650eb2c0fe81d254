import { before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import type { Instance } from '../harness/instance';
import type { Login, Shop } from '../harness/shop';
import { deadlineMs, isLong } from '../harness/until';

/** Adds the tests of roles, and of slow requests beside a change of what a user may do. */
export function testPermissions(shop: Shop, a: Instance, b: Instance): void {
    describe('roles and slow requests', () => {
        let roleId: string;
        let clerk: Login;

        before(async () => {
            const query = 'mutation { createRole(input: { code: "clerk", description: "", permissions: [] }) { id } }';
            roleId = (await shop.administer<{ createRole: { id: string } }>(a, query)).createRole.id;
            clerk = await shop.newLogin(a, [roleId]);
        });

        function grant(permission: string): string {
            return `mutation { updateRole(input: { id: "${roleId}", permissions: [${permission}] }) { id } }`;
        }

        async function assertReadsProducts(want: boolean, who: string | { apiKey: string } = clerk.token): Promise<void> {
            for (const instance of [b, a]) {
                await shop.observeInTime(() => instance.readsProducts(who), want, `${instance.name} has the wrong permissions`);
            }
        }

        async function giveRoles(roleIds: string[]): Promise<void> {
            const find = `{ administrators(options: { filter: { emailAddress: { eq: "${clerk.user}" } } }) { items { id } } }`;
            const [{ id }] = (await shop.administer<{ administrators: { items: [{ id: string }] } }>(a, find)).administrators.items;
            await shop.administer(a, `mutation { updateAdministrator(input: { id: "${id}", roleIds: ${JSON.stringify(roleIds)} }) { id } }`);
        }

        it('a changed role holds on both servers', async () => {
            await shop.untilCached(b, clerk);
            await assertReadsProducts(false);
            await shop.administer(a, grant('ReadProduct'));
            await assertReadsProducts(true);
        });

        it('it holds also if the other server has cached the old one before the commit', async () => {
            const resume = await b.hold('role clerk', () => shop.administer(b, grant('ReadOrder')));
            await shop.untilCached(a, clerk);
            await resume();
            await assertReadsProducts(false);
        });

        it('an administrator loses and gets a role at once', async () => {
            await shop.administer(a, grant('ReadProduct'));
            await shop.untilCached(b, clerk);
            await giveRoles([]);
            await assertReadsProducts(false);
            await shop.observe(() => b.ask('cachedSession', clerk.token));
            await giveRoles([roleId]);
            await assertReadsProducts(true);
        });

        it('an API key gets a role at once', async () => {
            const create = 'mutation { key: createApiKey(input: { roleIds: [], translations: [{ languageCode: en, name: "key" }] }) { apiKey entityId } }';
            const { key } = await shop.administer<{ key: { apiKey: string; entityId: string } }>(a, create);
            await assertReadsProducts(false, key);
            await shop.administer(a, `mutation { updateApiKey(input: { id: "${key.entityId}", roleIds: ["${roleId}"] }) { id } }`);
            await assertReadsProducts(true, key);
        });

        // No timer protects a session, so only the long run waits. The plugin's own read is slow, or else Vendure's after it gave up.
        for (const [reader, patienceMs] of [['a fill', deadlineMs], ['Vendure', 0]] as const) {
            it(`a permission stays revoked beside a page of 7 s, in which ${reader} reads the session`, async () => {
                for (const revoke of [() => shop.administer(a, grant('ReadOrder')), () => giveRoles([])]) {
                    await shop.administer(a, grant('ReadProduct'));
                    await giveRoles([roleId]);
                    const resume = await shop.holdRead(b, clerk, patienceMs);
                    await revoke();
                    await sleep(isLong ? 7_000 : 0);
                    await resume();
                    await assertReadsProducts(false);
                }
            });

            it(`a logout holds beside a page of 63 s, in which ${reader} reads the session`, async () => {
                const login = await shop.newLogin(b);
                const resume = await shop.holdRead(b, login, patienceMs);
                await shop.logOut(a, login);
                await sleep(isLong ? 63_000 : 0);
                await resume();
                await shop.assertRejected(b, login);
                await shop.assertRejected(a, login);
            });
        }
    });
}
