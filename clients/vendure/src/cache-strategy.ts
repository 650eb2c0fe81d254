import type { Injector, RuntimeVendureConfig } from '@vendure/core';
import { parseObject, type Path, restoreDates, stringify } from './json';
import type { Lifecycle } from './lifecycle';
import { storable, type Store } from './store';

// @vendure/core does not export these two by name.
type CacheStrategy = RuntimeVendureConfig['systemOptions']['cacheStrategy'];
type SetCacheKeyOptions = Parameters<CacheStrategy['set']>[2];

const maxTags = 16;
const maxTtlMs = 100 * 365 * 24 * 60 * 60 * 1000;

// A value with too many tags has only this one, and every invalidation includes it.
// storable() never returns this name.
const overflowTag = '#many';

/** Stores each value as {"tags":[…],"value":…}. A value with dates also has "dates", with their paths. */
export class PeercacheCacheStrategy implements CacheStrategy {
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

    get<T>(key: string): Promise<T | undefined> {
        return this.#store.get(key, text => {
            const stored = parseObject(text);
            if (!Array.isArray(stored.tags)) {
                throw new Error('the stored value has no list of tags');
            }
            restoreDates(stored, (stored.dates ?? []) as Path[]);
            return { value: stored.value as T, tags: stored.tags as string[] };
        });
    }

    set<T>(key: string, value: T, options?: SetCacheKeyOptions): Promise<void> {
        return this.#store.set(key, () => {
            const ttl = options?.ttl || undefined; // 0 is no limit, as in Vendure's own strategies
            if (value === undefined || (ttl !== undefined && ttl < 0)) {
                return undefined;
            }
            const tags = tagNames(options?.tags ?? []);
            const { text, dates } = stringify({ tags: tags.length > maxTags ? [overflowTag] : tags, value });
            return {
                text: dates.length === 0 ? text : `${text.slice(0, -1)},"dates":${JSON.stringify(dates)}}`,
                ttlMs: ttl === undefined ? undefined : Math.min(Math.ceil(ttl), maxTtlMs),
            };
        });
    }

    delete(key: string): Promise<void> {
        return this.#store.delete(key);
    }

    async invalidateTags(tags: string[]): Promise<void> {
        if (tags.length > 0) {
            await Promise.all([overflowTag, ...tagNames(tags)].map(tag => this.#store.invalidate(tag)));
        }
    }
}

/** Plugins also pass IDs as tags, which may be numbers. */
function tagNames(tags: Array<string | number>): string[] {
    return [...new Set(tags.map(tag => storable(String(tag))))];
}
