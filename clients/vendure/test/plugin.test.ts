import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import {
    bootstrap, CacheService, Channel, ChannelService, ConfigService, NoopLogger, preBootstrapConfig, RequestContext, Role,
    SessionService, SettingsStoreEntry, TransactionalConnection, User, type VendureConfig,
} from '@vendure/core';
import { PeercachePlugin } from '../src';
import { clearAfterCommit } from '../src/database';
import { defer, notingBinary, session, until } from './harness';

process.env.VENDURE_DISABLE_TELEMETRY = 'true';

test('the plugin in a real shop', async t => {
    const node = notingBinary(t);
    const config: VendureConfig = {
        apiOptions: { hostname: '127.0.0.1', port: 0 },
        authOptions: { superadminCredentials: { identifier: 'admin', password: 'only for this test' } },
        dbConnectionOptions: { type: 'sqljs', synchronize: true },
        paymentOptions: { paymentMethodHandlers: [] },
        logger: new NoopLogger(),
        plugins: [PeercachePlugin.init({ binary: node.path })],
    };

    await t.test('a migration or the CLI loads the configuration, and starts no node', async () => {
        await preBootstrapConfig(config);
        assert.ok(!existsSync(`${node.path}.last`));
        assert.equal(PeercachePlugin.stats(), undefined);
    });

    const app = await bootstrap(config);
    defer(t, () => app.close());
    const sessions = app.get(ConfigService).authOptions.sessionCacheStrategy;
    const source = app.get(TransactionalConnection).rawConnection;

    await t.test("the shop's cache is in the node, and the instance is in the database", async () => {
        await until('the value is cached', async () => {
            await app.get(CacheService).set('key', 'value');
            return app.get(CacheService).get('key');
        });
        assert.ok(PeercachePlugin.stats()?.cache.hits);
        assert.equal(await source.manager.countBy(SettingsStoreEntry, { key: 'peercache.instance' }), 1);
    });

    await t.test('a session that was cached while a role changed is gone after the commit', async () => {
        await source.transaction(async manager => {
            await manager.save(new Role({ code: 'slow', description: '', permissions: [] }));
            await until('the session is cached', async () => {
                await sessions.set(session('old permissions'));
                return sessions.get('old permissions');
            });
        });
        assert.equal(await sessions.get('old permissions'), undefined);
    });

    await t.test('a session ends with its channel', async () => {
        const service = app.get(SessionService);
        const [first] = await source.manager.find(Channel);
        const channel = await source.manager.save(new Channel({ ...first, id: undefined, code: 'outlet', token: 'outlet' }));
        const { token } = await service.setActiveChannel(await service.createAnonymousSession(), channel);
        await until('the session is cached', async () => (await service.getSessionFromToken(token)) && sessions.get(token));
        await app.get(TransactionalConnection).withTransaction(RequestContext.empty(), ctx => app.get(ChannelService).delete(ctx, channel.id));
        assert.equal(await service.getSessionFromToken(token), undefined);
    });

    await t.test('sessions are cleared when a user loses a role, or a role changes in any way', async t => {
        const { manager } = source;
        const role = await manager.save(new Role({ code: 'clerk', description: '', permissions: [] }));
        const channels = await manager.find(Channel);
        const clear = t.mock.fn(() => Promise.resolve());
        clearAfterCommit(source, clear);
        const user = await manager.save(new User({ identifier: 'new', roles: [role] }));
        assert.equal(clear.mock.callCount(), 0, 'each new customer gets a role');
        const changes = [
            () => manager.save(Object.assign(user, { roles: [] })),
            () => manager.save(Object.assign(role, { channels })),
            () => manager.save(Object.assign(role, { channels: [] })),
            () => manager.createQueryBuilder().relation(Role, 'channels').of(role).add(channels), // in no transaction
            () => manager.update(Role, role.id, { permissions: [] }),
            () => source.transaction(inner => inner.update(Role, role.id, { permissions: [] })),
            () => manager.delete(Role, role.id),
        ];
        for (const [i, change] of changes.entries()) {
            await change();
            assert.equal(clear.mock.callCount(), i + 1);
        }
    });

    await t.test('the node has ended when the shop has, and the database says so', async t => {
        const destroy = t.mock.method(source, 'destroy', async () => {
            const rows = await source.manager.findBy(SettingsStoreEntry, { key: 'peercache.instance' });
            return JSON.stringify(rows);
        });
        await app.close();
        assert.match(String(await destroy.mock.calls[0]?.result), /"ended":true/);
        assert.throws(() => process.kill(node.last().pid, 0), { code: 'ESRCH' });
        assert.equal(PeercachePlugin.stats(), undefined);
    });
});
