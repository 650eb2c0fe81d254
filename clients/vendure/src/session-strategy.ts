import type { CachedSession, Injector, SessionCacheStrategy } from '@vendure/core';
import { isObject, parseObject } from './json';
import type { Lifecycle } from './lifecycle';
import type { Store } from './store';

const maxTtlMs = 24 * 60 * 60 * 1000;

function userOf(text: string): unknown {
    const { user } = parseObject(text);
    return isObject(user) ? user.id : undefined;
}

/** Stores each session as the shop's own JSON, which the Go package `session` reads too. */
export class PeercacheSessionCacheStrategy implements SessionCacheStrategy {
    readonly #store: Store;
    readonly #lifecycle: Lifecycle;

    constructor(store: Store, lifecycle: Lifecycle) {
        this.#store = store;
        this.#lifecycle = lifecycle;
    }

    init(injector: Injector): Promise<void> {
        return this.#lifecycle.acquire(injector);
    }

    destroy(): Promise<void> {
        return this.#lifecycle.release();
    }

    get(token: string): Promise<CachedSession | undefined> {
        return this.#store.get(token, text => {
            const stored = parseObject(text);
            const expires = new Date(typeof stored.expires === 'string' ? stored.expires : NaN);
            // The shop would never find such a session stale or expired.
            if (stored.token !== token || typeof stored.cacheExpiry !== 'number' || Number.isNaN(expires.getTime())) {
                throw new Error('the stored value is no session with this token');
            }
            return { value: { ...stored, expires } as CachedSession };
        });
    }

    set(session: CachedSession): Promise<void> {
        return this.#store.set(session.token, () => {
            const ttlMs = Math.min(session.expires.getTime() - Date.now(), maxTtlMs);
            const userId = session.user?.id;
            // After DeleteUser in Go, the cluster drops that user's sessions and answers OK.
            // The token may still have a session without that user.
            const isOlder = userId === undefined ? undefined : (stored: string) => userOf(stored) !== userId;
            return ttlMs > 0 ? { text: JSON.stringify(session), ttlMs, isOlder } : undefined;
        });
    }

    delete(token: string): Promise<void> {
        return this.#store.delete(token);
    }

    clear(): Promise<void> {
        return this.#store.clear();
    }
}
