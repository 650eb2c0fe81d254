import { Role, Session } from '@vendure/core';
import { EventEmitter, once } from 'node:events';
import { type EntitySubscriberInterface, EventSubscriber, type UpdateEvent } from 'typeorm';

/** Makes one request slow, at an exact point. TypeORM makes the instance, so the state is static. */
@EventSubscriber()
export class Gate implements EntitySubscriberInterface {
    /** The token of a session, or the code of a role. The next request that comes with it is held. */
    static closedFor?: string;
    static holding = false;
    static readonly events = new EventEmitter();

    /** The request has read the session from the database, and has not cached it yet. */
    async afterLoad(entity: unknown): Promise<void> {
        if (entity instanceof Session) {
            await this.pass(entity.token);
        }
    }

    /** The request has changed the role and clears the cache, but its transaction is still open. */
    async afterUpdate({ entity }: UpdateEvent<unknown>): Promise<void> {
        if (entity instanceof Role) {
            await this.pass(entity.code);
        }
    }

    private async pass(name: string): Promise<void> {
        if (Gate.closedFor !== undefined && Gate.closedFor === name) {
            Gate.closedFor = undefined;
            Gate.holding = true;
            await once(Gate.events, 'open');
            Gate.holding = false;
        }
    }
}
