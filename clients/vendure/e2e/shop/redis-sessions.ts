import type { CachedSession, SessionCacheStrategy } from '@vendure/core';
import { Redis } from 'ioredis';

const prefix = 'vendure-session-cache:';
const secondsInADay = 24 * 60 * 60;

function report(error: unknown): null {
    console.error(String(error));
    return null;
}

/** Knows only Redis. It sends the same commands as the example in Vendure's documentation. */
export class RedisSessions implements SessionCacheStrategy {
    private redis!: Redis;

    constructor(private readonly address: { host: string; port: number }) {}

    init(): void {
        this.redis = new Redis(this.address);
    }

    async set(session: CachedSession): Promise<void> {
        await this.redis.set(prefix + session.token, JSON.stringify(session), 'EX', secondsInADay).catch(report);
    }

    async get(token: string): Promise<CachedSession | undefined> {
        const json = await this.redis.get(prefix + token).catch(report);
        return json === null ? undefined : (JSON.parse(json) as CachedSession);
    }

    async delete(token: string): Promise<void> {
        await this.redis.del(prefix + token).catch(report);
    }

    clear(): void {
        // The example sends nothing here either.
    }

    async destroy(): Promise<void> {
        console.log(`QUIT: ${await this.redis.quit()}`);
    }
}
