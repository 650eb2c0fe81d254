import type { Injector } from '@vendure/core';
import type { Store } from './store';
import type { Transactions } from './transactions';

/**
 * Lifecycle starts the node for the first strategy that Vendure initializes, and stops it after the last.
 * Migrations and the CLI load the configuration without initializing strategies, so they start no node.
 */
export class Lifecycle {
    #users = 0;
    #started?: Promise<void>;

    constructor(
        private readonly start: (injector: Injector) => Promise<void>,
        private readonly stop: () => Promise<void>,
    ) {}

    async acquire(injector: Injector): Promise<void> {
        await (this.#started ??= this.start(injector));
        this.#users++;
    }

    async release(): Promise<void> {
        if (this.#users > 0 && --this.#users === 0) {
            await this.stop();
        }
    }
}

/** The base class of the cache strategy and the session cache strategy. */
export abstract class Strategy {
    constructor(protected readonly store: Store, protected readonly transactions: Transactions, private readonly lifecycle: Lifecycle) {}

    init(injector: Injector): Promise<void> {
        return this.lifecycle.acquire(injector);
    }

    destroy(): Promise<void> {
        return this.lifecycle.release();
    }

    delete(key: string): Promise<void> {
        return this.store.remove({ kind: 'delete', name: key });
    }
}
