// What plugins, scripts and scheduled tasks do in a shop.

import {
    AnonymousSession,
    AuthenticatedSession,
    ConfigService,
    CustomerService,
    type RequestContext,
    RequestContextService,
    SessionService,
    TransactionalConnection,
    type VendureWorker,
} from '@vendure/core';
import { randomUUID } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';

export class Chores {
    constructor(protected readonly app: VendureWorker['app']) {}

    /** Creates customers with users in one transaction, each in a savepoint. */
    async importCustomers(count: number): Promise<void> {
        const connection = this.app.get(TransactionalConnection);
        await connection.withTransaction(await this.context(), async outer => {
            for (let i = 0; i < count; i++) {
                const input = { emailAddress: `${randomUUID()}@shop.example`, firstName: 'An', lastName: 'Import' };
                await connection.withTransaction(outer, ctx => this.app.get(CustomerService).create(ctx, input, 'a password'));
            }
        });
    }

    /** Adds expired sessions, runs the nightly cleaning, and returns how many it has removed. */
    async cleanSessions(count: number): Promise<number> {
        const expired = Array.from({ length: count }, () => new AnonymousSession({ token: randomUUID(), expires: new Date(1e12), invalidated: false }));
        await this.app.get(TransactionalConnection).rawConnection.manager.save(expired);
        return this.app.get(SessionService).cleanExpiredSessions(await this.context(), 10_000);
    }

    /** Returns the new token. */
    async copySession(token: string): Promise<string> {
        const sessions = this.app.get(TransactionalConnection).rawConnection.getRepository(AuthenticatedSession);
        const original = await sessions.findOneOrFail({ where: { token }, relations: { user: true } });
        return (await sessions.save(new AuthenticatedSession({ ...original, id: undefined, token: randomUUID() }))).token;
    }

    /** A REST handler that removes a session, answers, and then fails. It would end the process if it could answer twice. */
    async answerAndFail(_: IncomingMessage, response: ServerResponse): Promise<void> {
        try {
            void this.app.get(ConfigService).authOptions.sessionCacheStrategy.delete(randomUUID());
            response.end('done');
            await Promise.reject(new Error('the mail server is down'));
        } catch {
            if (!response.headersSent) {
                response.writeHead(500).end('failed');
            }
        }
    }

    protected context(): Promise<RequestContext> {
        return this.app.get(RequestContextService).create({ apiType: 'admin' });
    }
}
