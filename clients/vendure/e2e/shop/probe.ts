// What the test sees and does inside a process of the shop.

import { PeercachePlugin } from '@peercache/vendure';
import {
    type CachedSession,
    CacheService,
    ConfigService,
    Session,
    type SessionCacheStrategy,
    SessionService,
    TransactionalConnection,
    type VendureWorker,
} from '@vendure/core';
import { AbstractLogger } from 'typeorm';

import { Gate } from './gate';

const methods = ['get', 'set', 'delete', 'clear'] as const;

/** A call of the shop to its SessionCacheStrategy. */
export interface Call {
    method: (typeof methods)[number];
    milliseconds: number;
}

export interface Activity {
    /** SQL statements that read or wrote the table of sessions. */
    queries: number;
    calls: Call[];
}

/** Counts the statements on the table of sessions, as TypeORM sends them to PostgreSQL. */
export class SessionQueries extends AbstractLogger {
    count = 0;

    override logQuery(query: string): void {
        if (/\b(FROM|JOIN|INTO|UPDATE) "session"/.test(query)) {
            this.count++;
        }
    }

    protected writeLog(): void {
        // Vendure logs the errors itself.
    }
}

export class Probe {
    private readonly strategy: SessionCacheStrategy;
    private readonly cache: CacheService;
    private readonly sessions: SessionService;
    private calls: Array<Promise<Call>> = [];

    constructor(
        private readonly app: VendureWorker['app'],
        private readonly queries: SessionQueries,
    ) {
        this.strategy = app.get(ConfigService).authOptions.sessionCacheStrategy;
        this.cache = app.get(CacheService);
        this.sessions = app.get(SessionService);
        for (const method of methods) {
            this.record(method);
        }
    }

    /** Waits for the cache calls in flight, and returns all that happened since the last time. */
    async takeActivity(): Promise<Activity> {
        const { calls, queries } = this;
        const count = queries.count;
        this.calls = [];
        queries.count = 0;
        return { queries: count, calls: await Promise.all(calls) };
    }

    /** Counts the removals that the plugin still works on, after their callers have gone on. */
    pendingRemovals(): number {
        const stats = PeercachePlugin.stats();
        return stats ? stats.sessions.pendingRemovals + stats.cache.pendingRemovals : 0;
    }

    /** Asks the cache alone, and without a time limit. */
    async cachedSession(token: string): Promise<CachedSession | undefined> {
        return this.strategy.get(token);
    }

    async expiryInDatabase(token: string): Promise<Date> {
        const { rawConnection } = this.app.get(TransactionalConnection);
        return (await rawConnection.getRepository(Session).findOneByOrFail({ token })).expires;
    }

    /** Looks the session up as every request does, and returns its user. The worker has no API for it. */
    async userOf(token: string): Promise<string | undefined> {
        return (await this.sessions.getSessionFromToken(token))?.user?.identifier;
    }

    /** Has the effect of sessionCacheTTL passing: the next request reads the session and stores it again. */
    async makeStale(session: CachedSession): Promise<void> {
        await this.strategy.set({ ...session, cacheExpiry: Date.now() / 1000 - 1 });
    }

    closeGate(tokenOrRole: string): void {
        Gate.closedFor = tokenOrRole;
    }

    gateHolds(): boolean {
        return Gate.holding;
    }

    openGate(): void {
        Gate.events.emit('open');
    }

    getValue(key: string): Promise<unknown> {
        return this.cache.get(key);
    }

    setValue(key: string, value: object, options?: { tags?: string[]; ttl?: number }): Promise<void> {
        return this.cache.set(key, value as Record<string, string>, options);
    }

    deleteValue(key: string): Promise<void> {
        return this.cache.delete(key);
    }

    invalidateTags(tags: string[]): Promise<void> {
        return this.cache.invalidateTags(tags);
    }

    /** Times a method of the strategy. The caller gets the very result that it would have got. */
    private record(method: Call['method']): void {
        const original = this.strategy[method].bind(this.strategy) as (argument: unknown) => unknown;
        const timed = (argument: unknown): unknown => {
            const start = performance.now();
            const result = original(argument);
            const end = (): Call => ({ method, milliseconds: performance.now() - start });
            this.calls.push(Promise.resolve(result).then(end, end));
            return result;
        };
        Object.assign(this.strategy, { [method]: timed });
    }
}
