import { ProductVariant, Role, Session } from '@vendure/core';
import { setTimeout as sleep } from 'node:timers/promises';
import { type EntitySubscriberInterface, EventSubscriber, type LoadEvent, type QueryRunner, type TransactionCommitEvent, type UpdateEvent } from 'typeorm';

/**
 * A point at which a request can be held:
 * - `read TOKEN`: it has read that session, and has not cached it yet.
 * - `change TOKEN`: its transaction has read that session, and has not saved it yet.
 * - `role CODE`: it has changed that role, and its transaction is still open.
 * - `facets`: it has read the facet values of a variant, and has not cached them yet.
 * - `commit`: it is about to commit, or to release a savepoint.
 */
export type Point = `${'read' | 'change' | 'role'} ${string}` | 'facets' | 'commit';

/** Makes requests slow, at an exact point. TypeORM makes the instance, so the state is static. */
@EventSubscriber()
export class Gate implements EntitySubscriberInterface {
    static closed?: { at: Point; holds: number; opened: PromiseWithResolvers<void> };
    /** How much longer each query of a session takes. */
    static delayMs = 0;
    /** So many commits reach the database, but get no answer. Each then fails, or the process dies after the last. */
    static losing?: { commits: number; then: 'fail' | 'die' };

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

    async beforeTransactionCommit({ queryRunner }: TransactionCommitEvent): Promise<void> {
        await pass('commit');
        if (Gate.losing && !Object.hasOwn(queryRunner, 'query')) {
            loseCommit(queryRunner, Gate.losing);
        }
    }
}

/** Breaks the connection once it has delivered COMMIT, so that a rollback fails too. */
function loseCommit(runner: QueryRunner, losing: NonNullable<typeof Gate.losing>): void {
    const original = runner.query.bind(runner) as (...args: unknown[]) => Promise<unknown>;
    let isBroken = false;
    const query = async (sql: string, ...rest: unknown[]): Promise<unknown> => {
        if (isBroken) {
            throw new Error('the connection is lost');
        }
        const result = await original(sql, ...rest);
        if (sql !== 'COMMIT') {
            return result;
        }
        isBroken = true;
        if (--losing.commits === 0) {
            Gate.losing = undefined;
            if (losing.then === 'die') {
                process.kill(process.pid, 'SIGKILL');
            }
        }
        return losing.then === 'die' ? new Promise(() => undefined) : query(sql);
    };
    Object.assign(runner, { query });
}

async function pass(point: Point): Promise<void> {
    if (Gate.closed?.at === point) {
        Gate.closed.holds++;
        await Gate.closed.opened.promise;
    }
}
