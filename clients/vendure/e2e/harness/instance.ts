import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';

import type { Point } from '../shop/gate';
import type { Answer, Question, Settings } from '../shop/main';
import type { Probe } from '../shop/probe';
import { Child } from './child';
import { deadlineMs } from './until';

type Cache = Pick<Settings, 'plugin' | 'redis' | 'redisCachePlugin'> & { package?: string };

export interface Reply<T> {
    /** Undefined if the shop has answered FORBIDDEN. */
    data?: T;
    /** The token of a new session. */
    token?: string;
}

/** A server or the worker. It can be started again after it has ended. */
export class Instance {
    /** Every process that this instance has been. The last one is the present one. */
    readonly history: Child[] = [];
    private cache: Cache = {};
    private port = 0;

    constructor(
        readonly name: string,
        private readonly settings: Settings,
    ) {}

    /** Says how the next process keeps its sessions. */
    use(cache: Cache): void {
        this.cache = cache;
    }

    get child(): Child {
        return this.history[this.history.length - 1];
    }

    /** The size of its pool. SQLite has one connection. */
    get connections(): number {
        const { database } = this.settings;
        return database.type === 'sqljs' ? 1 : (database.poolSize ?? 10);
    }

    get url(): string {
        return `http://127.0.0.1:${String(this.port)}`;
    }

    /** Returns the process ID of its node. */
    async node(): Promise<number> {
        const children = await this.child.children();
        assert.equal(children.length, 1, `${this.name} must have one node`);
        return children[0];
    }

    /** Starts so many requests, and returns when the gate holds them. The result opens the gate, and waits for them. */
    async hold<T>(at: Point, request: () => Promise<T>, requests = 1): Promise<() => Promise<T>> {
        await this.ask('closeGate', at);
        const result = request();
        await this.child.until(`holds a request at "${at.split(' ')[0]}"`, () => this.ask('gateHolds', requests));
        return () => this.ask('openGate').then(() => result);
    }

    async start(synchronize = false): Promise<void> {
        const args = [
            '--expose-gc',
            join(__dirname, '../shop/main.js'),
            JSON.stringify({ ...this.settings, ...this.cache, synchronize }),
        ];
        this.history.push(
            new Child(this.name, process.execPath, args, {
                env: { VENDURE_DISABLE_TELEMETRY: 'true', NODE_ENV: process.env.NODE_ENV, PLUGIN: this.cache.package },
                stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
                serialization: 'advanced', // keeps a Date a Date, and a string a string
            }),
        );
        this.port = (await this.answer()) as number;
    }

    /** Calls the process's Probe. One call may be in flight. */
    async ask<M extends keyof Probe>(method: M, ...args: Parameters<Probe[M]>): Promise<Awaited<ReturnType<Probe[M]>>> {
        this.child.process.send({ method, args } satisfies Question);
        return (await this.answer()) as Awaited<ReturnType<Probe[M]>>;
    }

    /** Calls the server's Probe in a REST request. */
    async rest<M extends keyof Probe>(method: M, ...args: Parameters<Probe[M]>): Promise<Awaited<ReturnType<Probe[M]>>> {
        const response = await fetch(`${this.url}/rest`, {
            method: 'POST',
            headers: { 'content-type': 'application/json' },
            body: JSON.stringify({ method, args } satisfies Question),
            signal: AbortSignal.timeout(deadlineMs),
        });
        const { result, error } = (await response.json()) as Answer;
        assert.ok(!error, `${this.name}: ${String(error)}`);
        return result as Awaited<ReturnType<Probe[M]>>;
    }

    /** Sends a GraphQL query. Any error but FORBIDDEN fails the test. */
    async request<T>(token: string | { apiKey: string } | undefined, query: string, api: 'admin' | 'shop' = 'admin'): Promise<Reply<T>> {
        const response = await fetch(`${this.url}/${api}-api`, {
            method: 'POST',
            headers: {
                'content-type': 'application/json',
                ...(typeof token === 'object' ? { 'vendure-api-key': token.apiKey } : token && { authorization: `Bearer ${token}` }),
            },
            body: JSON.stringify({ query }),
            signal: AbortSignal.timeout(deadlineMs),
        });
        const { data, errors } = (await response.json()) as {
            data: T;
            errors?: Array<{ extensions?: { code: string } }>;
        };
        if (errors) {
            assert.equal(errors[0].extensions?.code, 'FORBIDDEN', JSON.stringify(errors));
            return {};
        }
        return { data, token: response.headers.get('vendure-auth-token') ?? undefined };
    }

    /** Returns the user for whom this instance takes the token, or undefined if it rejects it. */
    async userOf(token: string): Promise<string | undefined> {
        if (this.settings.role === 'worker') {
            return this.ask('userOf', token);
        }
        return (await this.request<{ me: { identifier: string } }>(token, '{ me { identifier } }')).data?.me.identifier;
    }

    async readsProducts(who: string | { apiKey: string }): Promise<boolean> {
        return (await this.request(who, '{ products { totalItems } }')).data !== undefined;
    }

    private async answer(): Promise<unknown> {
        const { process: child } = this.child;
        const done = new AbortController();
        const timer = setTimeout(() => {
            done.abort(new Error(`${this.name} does not answer`));
        }, deadlineMs);
        try {
            const [answer] = (await Promise.race([
                once(child, 'message', { signal: done.signal }),
                once(child, 'exit', { signal: done.signal }).then(() => [{ error: 'the process has ended' }]),
            ])) as [Answer];
            assert.ok(!answer.error, `${this.name}: ${String(answer.error)}`);
            return answer.result;
        } finally {
            clearTimeout(timer);
            done.abort();
        }
    }
}
