import type { Injector } from '@vendure/core';

/**
 * Lifecycle starts the node for the first strategy that Vendure initializes, and stops it after the last.
 * Migrations and the CLI load the configuration without that, so they start no node.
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
