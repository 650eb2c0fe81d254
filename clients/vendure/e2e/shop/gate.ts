import { ProductVariant, Role, Session } from '@vendure/core';
import { setTimeout as sleep } from 'node:timers/promises';
import { type EntitySubscriberInterface, EventSubscriber, type LoadEvent, type UpdateEvent } from 'typeorm';

/**
 * A point at which a request can be held:
 * - `read TOKEN`: it has read that session, and has not cached it yet.
 * - `change TOKEN`: its transaction has read that session, and has not saved it yet.
 * - `role CODE`: it has changed that role, and its transaction is still open.
 * - `facets`: it has read the facet values of a variant, and has not cached them yet.
 * - `commit`: it is about to commit.
 */
export type Point = `${'read' | 'change' | 'role'} ${string}` | 'facets' | 'commit';

/** Makes requests slow, at an exact point. TypeORM makes the instance, so the state is static. */
@EventSubscriber()
export class Gate implements EntitySubscriberInterface {
    static closed?: { at: Point; holds: number; opened: PromiseWithResolvers<void> };
    /** How much longer each query of a session takes. */
    static delayMs = 0;
    /** The process dies just after its next commit. This subscriber runs before the others. */
    static isDoomed = false;

    async afterLoad(entity: unknown, event?: LoadEvent<unknown>): Promise<void> {
        if (entity instanceof Session) {
            if (Gate.delayMs > 0) {
                await sleep(Gate.delayMs);
            }
            await pass(`${event?.queryRunner.isTransactionActive ? 'change' : 'read'} ${entity.token}`);
        }
        if (entity instanceof ProductVariant && entity.facetValues && entity.product?.facetValues && !entity.translations) {
            await pass('facets');
        }
    }

    async afterUpdate({ entity }: UpdateEvent<unknown>): Promise<void> {
        if (entity instanceof Role) {
            await pass(`role ${entity.code}`);
        }
    }

    beforeTransactionCommit(): Promise<void> {
        return pass('commit');
    }

    afterTransactionCommit(): void {
        if (Gate.isDoomed) {
            process.kill(process.pid, 'SIGKILL');
        }
    }
}

async function pass(point: Point): Promise<void> {
    if (Gate.closed?.at === point) {
        Gate.closed.holds++;
        await Gate.closed.opened.promise;
    }
}
