import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'node:test';

import { untilBackedUp } from './harness/cluster';
import type { Instance } from './harness/instance';
import { freePort } from './harness/ports';
import { testSessions } from './harness/sessions';
import { assertEnds, type Login, Shop } from './harness/shop';

describe('two servers and a worker with the plugin', () => {
    const shop = new Shop();
    const a = shop.add('a', 'server');
    const b = shop.add('b', 'server');
    const worker = shop.add('worker', 'worker');
    const http = new Map<Instance, string>();

    before(async () => {
        const secret = randomBytes(32).toString('base64');
        for (const instance of shop.instances) {
            http.set(instance, `127.0.0.1:${String(await freePort())}`);
            instance.use({ plugin: { secret, bind: '127.0.0.1:0', http: http.get(instance) } });
        }
        await shop.start();
        await settle();
    });
    after(async () => {
        console.log(shop.latencies().join('\n'));
        await shop.stop();
    });

    /** Waits until the running instances are one cluster that survives a crash, and the worker is its client. */
    function settle(): Promise<void> {
        const running = [...http].filter(([instance]) => instance.child.running);
        return untilBackedUp(running.map(([, address]) => address), 1);
    }

    async function nodeOf(instance: Instance): Promise<number> {
        const children = await instance.child.children();
        assert.equal(children.length, 1, `${instance.name} must have one node`);
        return children[0];
    }

    testSessions(shop, a, b);

    it('the worker sees the logins and logouts of the servers', async () => {
        const login = await shop.newLogin(a);
        await shop.assertCached(worker, login);
        await shop.logOut(b, login);
        await shop.assertRejected(worker, login);
    });

    it('a session comes back whole, and its date is a Date', async () => {
        const { user, token } = await shop.newLogin(a);
        const session = await b.ask('cachedSession', token);
        assert.ok(session?.expires instanceof Date);
        assert.deepEqual(session.expires, await b.ask('expiryInDatabase', token));
        assert.equal(session.user?.identifier, user);
        assert.equal(typeof session.user.id, 'number');
        assert.equal(session.apiType, 'admin');
    });

    it('CacheService shares values and tags between servers and worker', async () => {
        async function assertValues(want: Record<string, unknown>): Promise<void> {
            for (const instance of shop.instances) {
                for (const [key, value] of Object.entries(want)) {
                    assert.deepEqual(await instance.ask('getValue', key), value, `${key} on ${instance.name}`);
                }
            }
        }
        const [shoe, hat, rate] = [{ price: 90 }, { price: 20 }, { zone: 'Österreich', from: new Date('2030-01-01') }];
        await a.ask('setValue', 'shoe', shoe, { tags: ['product', 'sale'] });
        await b.ask('setValue', 'hat', hat, { tags: ['product'], ttl: 3_600_000 });
        await worker.ask('setValue', 'rate', rate);
        await assertValues({ shoe, hat, rate });

        await worker.ask('invalidateTags', ['sale']);
        await assertValues({ shoe: undefined, hat, rate });

        await b.ask('setValue', 'shoe', shoe, { tags: ['sale'] });
        await a.ask('invalidateTags', ['product']);
        await assertValues({ shoe, hat: undefined, rate });

        await b.ask('deleteValue', 'rate');
        await assertValues({ shoe, rate: undefined });
    });

    describe('when processes end', () => {
        const logins: Login[] = [];

        before(async () => {
            // So many that each node owns some.
            logins.push(await shop.newLogin(a));
            while (logins.length < 30) {
                logins.push(await shop.logIn(a, logins[0].user));
            }
        });

        it('no session is read again when every instance restarts in turn', async () => {
            for (const instance of shop.instances) {
                const node = await nodeOf(instance);
                await instance.child.stop('SIGTERM');
                await assertEnds(node);
                await instance.start();
                await shop.assertCached(instance, ...logins);
                await settle();
            }
        });

        it('a killed server leaves no orphan, and no session is lost', async () => {
            const node = await nodeOf(b);
            await b.child.stop('SIGKILL');
            await assertEnds(node);
            await shop.assertCached(a, ...logins);
            await b.start();
            await shop.assertCached(b, ...logins);
            await settle();
        });

        it('a killed node is started again, and no session is lost', async () => {
            const killed = await nodeOf(a);
            process.kill(killed, 'SIGKILL');
            await a.child.until('has a new node', async () => (await a.child.children()).some(id => id !== killed));
            await settle();
            // This asks only the cache, so it cannot store a lost session again.
            await a.child.until('uses its new node', () => a.ask('cachedSession', logins[0].token));
            await shop.assertCached(a, ...logins);
            await shop.logOut(a, logins[0]);
            await shop.assertRejected(b, logins[0]);
        });
    });

    describe('a changed role', () => {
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

        async function assertReadsProducts(want: boolean, ...instances: Instance[]): Promise<void> {
            for (const instance of instances) {
                const reads = async (): Promise<boolean> =>
                    (await instance.request(clerk.token, '{ products { totalItems } }')).data !== undefined;
                await shop.observeInTime(reads, want, `${instance.name} has the wrong permissions`);
            }
        }

        it('holds on both servers', async () => {
            await shop.untilCached(b, clerk);
            await assertReadsProducts(false, a, b);
            await shop.administer(a, grant('ReadProduct'));
            await assertReadsProducts(true, b, a);
        });

        it('holds also if the other server has cached the old one before the commit', async () => {
            await b.ask('closeGate', 'clerk');
            const slow = b.request(shop.superadmin, grant('ReadOrder'));
            await b.child.until('has changed the role', () => b.ask('gateHolds'));
            await shop.untilCached(a, clerk);
            await assertReadsProducts(true, a);

            const { result } = await shop.observe(() => b.ask('openGate').then(() => slow));
            assert.ok(result.data);
            await assertReadsProducts(false, a, b);
        });

        it('ends on both servers when it is taken from its user', async () => {
            await shop.administer(a, grant('ReadProduct'));
            await shop.untilCached(b, clerk);
            await assertReadsProducts(true, a, b);
            interface Reply {
                administrators: { items: [{ id: string }] };
            }
            const find = `{ administrators(options: { filter: { emailAddress: { eq: "${clerk.user}" } } }) { items { id } } }`;
            const [{ id }] = (await shop.administer<Reply>(a, find)).administrators.items;
            await shop.administer(a, `mutation { updateAdministrator(input: { id: "${id}", roleIds: [] }) { id } }`);
            await assertReadsProducts(false, b, a);
        });
    });

    it('no log has a token', () => {
        shop.assertNoTokenLogged();
    });
});
