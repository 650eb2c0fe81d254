// What custom plugins do in their transactions and REST routes.

import {
    Administrator,
    AuthenticatedSession,
    CacheService,
    ConfigService,
    Permission,
    type RequestContext,
    Role,
    SessionService,
    SettingsStoreEntry,
    TransactionalConnection,
    User,
} from '@vendure/core';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { EntityManager } from 'typeorm';

import { Chores } from './chores';

/** The ways in which a plugin ends a session. */
export type Ending = 'service' | 'save' | 'query, delete, commit' | 'delete, query, commit' | 'query, commit, delete';

export type Isolation = 'REPEATABLE READ' | 'SERIALIZABLE' | undefined;

/** A transaction gives up on a lookup after this time, so that a deadlock fails only its own test. */
const stuckMs = 20_000;

export class Custom extends Chores {
    private readonly connection = this.app.get(TransactionalConnection);

    /** Opens so many transactions at once. Each creates a session, as for impersonation, and returns the user that it finds by it. */
    async impersonate(identifier: string, count: number): Promise<Array<string | undefined>> {
        const user = await this.findUser(identifier);
        return this.atOnce(count, async ctx => this.lookUp(await this.createSession(ctx, user)));
    }

    /** Creates a session in a transaction that fails, and returns its token. */
    async impersonateAndFail(identifier: string): Promise<string> {
        const user = await this.findUser(identifier);
        const failing = this.inTransaction(async ctx => {
            throw new Error(await this.createSession(ctx, user));
        });
        return failing.catch((error: Error) => error.message);
    }

    /** Opens so many transactions at once. Each works for a while, and then returns the user of the token. */
    lookUpLate(token: string, count: number, milliseconds: number): Promise<Array<string | undefined>> {
        return this.atOnce(count, () => sleep(milliseconds).then(() => this.lookUp(token)));
    }

    /** Reads a price through a cache, in a transaction that began before the price rose. Returns what later readers get. */
    async priceAfterOldLoad(isolation: Isolation): Promise<unknown[]> {
        const { manager } = this.connection.rawConnection;
        const key = randomUUID();
        const cache = this.app.get(CacheService).createCache({ getKey: String });
        const load = async (from: EntityManager): Promise<string | null> => (await from.findOneByOrFail(SettingsStoreEntry, { key })).scope;
        const work = async (transaction: EntityManager): Promise<void> => {
            await load(transaction);
            await manager.update(SettingsStoreEntry, { key }, { scope: 'new' });
            await cache.delete(key);
            await cache.get(key, () => load(transaction));
        };
        await manager.insert(SettingsStoreEntry, { key, scope: 'old' });
        await (isolation ? manager.transaction(isolation, work) : manager.transaction(work));
        return [await cache.get(key, () => load(manager)), await cache.get(key, () => 'not cached')];
    }

    /** Creates a user with a role of its own that may read products. Returns the token of a session. */
    async createClerk(identifier: string): Promise<string> {
        const { manager } = this.connection.rawConnection;
        const { channels } = (await this.findUser('superadmin')).roles[0];
        const role = await manager.save(new Role({ code: identifier, description: '', permissions: [Permission.Authenticated, Permission.ReadProduct], channels }));
        await this.createAdministrators([identifier], [role]);
        return this.logIn(identifier);
    }

    /** Creates users who may only log in. That clears no session. */
    async createUsers(identifiers: string[]): Promise<void> {
        await this.createAdministrators(identifiers, await this.connection.rawConnection.manager.findBy(Role, { code: '__customer_role__' }));
    }

    async logIn(identifier: string): Promise<string> {
        const user = await this.findUser(identifier);
        return this.inTransaction(ctx => this.createSession(ctx, user));
    }

    /** Takes all roles from a user, in a savepoint. */
    async revokeRoles(identifier: string): Promise<void> {
        const user = Object.assign(await this.findUser(identifier), { roles: [] });
        await this.inTransaction(outer => this.connection.withTransaction(outer, ctx => this.connection.getRepository(ctx, User).save(user)));
    }

    /** Ends as a careless script does, as soon as the commit has returned. */
    revokeRolesAndExit(identifier: string): void {
        void this.revokeRoles(identifier).then(() => process.exit(0));
    }

    async endSession(token: string, ending: Ending): Promise<void> {
        const strategy = this.app.get(ConfigService).authOptions.sessionCacheStrategy;
        await this.inTransaction(async ctx => {
            const sessions = this.connection.getRepository(ctx, AuthenticatedSession);
            if (ending === 'service' || ending === 'save') {
                const session = await sessions.findOneOrFail({ where: { token }, relations: { user: true } });
                await (ending === 'save' ? sessions.save({ id: session.id, invalidated: true }) : this.app.get(SessionService).deleteSessionsByUser(ctx, session.user));
                return;
            }
            if (ending === 'delete, query, commit') {
                await strategy.delete(token);
            }
            await sessions.delete({ token });
            // The events of a later removal must not pass for those of the query.
            const others = [1, 2].map(() => new AuthenticatedSession({ token: randomUUID(), expires: new Date(2e12), invalidated: false }));
            await sessions.remove(await sessions.save(others));
            if (ending === 'query, delete, commit') {
                await strategy.delete(token);
            }
        });
        if (ending === 'query, commit, delete') {
            await strategy.delete(token);
        }
    }

    private async createAdministrators(identifiers: string[], roles: Role[]): Promise<void> {
        const { manager } = this.connection.rawConnection;
        const users = await manager.save(identifiers.map(identifier => new User({ identifier, verified: true, roles })));
        await manager.save(users.map(user => new Administrator({ firstName: 'A', lastName: 'User', emailAddress: user.identifier, user })));
    }

    private findUser(identifier: string): Promise<User> {
        return this.connection.rawConnection.manager.findOneOrFail(User, { where: { identifier }, relations: { roles: { channels: true } } });
    }

    private async createSession(ctx: RequestContext, user: User): Promise<string> {
        return (await this.app.get(SessionService).createNewAuthenticatedSession(ctx, user, 'native', undefined, 'admin')).token;
    }

    private lookUp(token: string): Promise<string | undefined> {
        const user = this.app.get(SessionService).getSessionFromToken(token).then(session => session?.user?.identifier);
        return Promise.race([user, sleep(stuckMs, 'stuck', { ref: false })]);
    }

    private async inTransaction<T>(work: (ctx: RequestContext) => Promise<T>): Promise<T> {
        return this.connection.withTransaction(await this.context(), work);
    }

    /** Each transaction starts its work when all are open. */
    private async atOnce<T>(count: number, work: (ctx: RequestContext) => Promise<T>): Promise<T[]> {
        const [outside, allOpen] = [await this.context(), Promise.withResolvers<void>()];
        let open = 0;
        const whenAllOpen = async (ctx: RequestContext): Promise<T> => {
            if (++open === count) {
                allOpen.resolve();
            }
            await allOpen.promise;
            return work(ctx);
        };
        return Promise.all(Array.from({ length: count }, () => this.connection.withTransaction(outside, whenAllOpen)));
    }
}
