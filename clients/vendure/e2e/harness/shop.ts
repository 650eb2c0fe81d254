import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';

import type { Settings } from '../shop/main';
import type { Call } from '../shop/probe';
import { isRunning } from './child';
import { Instance } from './instance';
import { Postgres } from './postgres';
import { until } from './until';

/** Vendure stops waiting for a cache call after 50 ms. A call under this limit was in time for certain. */
const inTimeMs = 45;

export interface Login {
    user: string;
    token: string;
}

export interface Observation<T> {
    result: T;
    /** Statements on the table of sessions, from all instances. */
    queries: number;
    calls: Call[];
    /** Vendure may have gone on without the answer of a cache call. A busy machine is enough for that. */
    late: boolean;
}

/** A database and its instances, and what a test does with them. */
export class Shop {
    readonly instances: Instance[] = [];
    /** The token of the superadmin's session. */
    superadmin = '';
    private readonly postgres = new Postgres();
    private readonly password = randomUUID();
    private readonly calls: Call[] = [];
    private readonly tokens: string[] = [];
    private users = 0;

    add(name: string, role: Settings['role']): Instance {
        const superadmin = { identifier: 'superadmin', password: this.password };
        const instance = new Instance(name, { role, database: this.postgres.address, superadmin });
        this.instances.push(instance);
        return instance;
    }

    /** Starts the database and all instances. The first one creates the tables. */
    async start(): Promise<void> {
        const [first, ...others] = this.instances;
        await this.postgres.start();
        await first.start(true);
        await Promise.all(others.map(instance => instance.start()));
        this.superadmin = (await this.logIn(first, 'superadmin')).token;
    }

    /** Ends every process, whatever has happened before. */
    async stop(): Promise<void> {
        try {
            const children = this.instances.flatMap(instance => instance.history).filter(child => child.running);
            const found = await Promise.allSettled(children.map(child => child.children()));
            await Promise.all(children.map(child => child.stop('SIGKILL')));
            await Promise.all(found.flatMap(ids => (ids.status === 'fulfilled' ? ids.value.map(assertEnds) : [])));
        } finally {
            await this.postgres.stop();
        }
    }

    /** Takes a step, and waits for all cache calls that it has caused, also for late ones. */
    async observe<T>(step: () => Promise<T>): Promise<Observation<T>> {
        await this.takeActivity();
        const result = await step();
        const { queries, calls } = await this.takeActivity();
        return { result, queries, calls, late: calls.some(call => call.milliseconds >= inTimeMs) };
    }

    /** Repeats a step that changes nothing until the cache has answered in time. Every result must be the wanted one. */
    observeInTime<T>(step: () => Promise<T>, want: T, message: string): Promise<Observation<T>> {
        return until('the cache answers in time', async () => {
            const seen = await this.observe(step);
            assert.deepEqual(seen.result, want, message);
            return !seen.late && seen;
        });
    }

    async assertCached(instance: Instance, ...logins: Login[]): Promise<void> {
        for (const { user, token } of logins) {
            const { queries } = await this.observeInTime(
                () => instance.userOf(token),
                user,
                `${instance.name} rejects ${user}`,
            );
            assert.equal(queries, 0, `${instance.name} has asked the database for the session of ${user}`);
        }
    }

    async assertRejected(instance: Instance, { user, token }: Login): Promise<void> {
        const message = `${instance.name} accepts ${user} after the logout`;
        const { queries } = await this.observeInTime(() => instance.userOf(token), undefined, message);
        assert.ok(queries > 0, 'the query after a miss must be counted, or a count of 0 proves nothing');
    }

    /**
     * Logs in, and returns when that instance serves the session from the cache. No other instance is asked.
     * Vendure reads every session once after the login, to set its channel. And for some seconds after a
     * change of a role or a channel, the cache stores no session.
     */
    async logIn(instance: Instance, user: string): Promise<Login> {
        const query = `mutation { login(username: "${user}", password: "${this.password}") { __typename } }`;
        const { token } = (await this.observe(() => instance.request(undefined, query))).result;
        assert.ok(token, `${user} cannot log in`);
        this.tokens.push(token);
        await this.untilCached(instance, { user, token });
        return { user, token };
    }

    async untilCached(instance: Instance, { user, token }: Login): Promise<void> {
        await until(`${instance.name} has cached the session of ${user}`, async () => {
            const { result, queries } = await this.observe(() => instance.userOf(token));
            assert.equal(result, user);
            return queries === 0;
        });
    }

    /** Makes an administrator, and logs in. A logout ends all sessions of a user, so tests share none. */
    async newLogin(instance: Instance, roleIds: string[] = ['1']): Promise<Login> {
        const user = `user${String(++this.users)}@shop.example`;
        const input = `{ firstName: "A", lastName: "User", emailAddress: "${user}", password: "${this.password}",
      roleIds: ${JSON.stringify(roleIds)} }`;
        await this.administer(instance, `mutation { createAdministrator(input: ${input}) { id } }`);
        return this.logIn(instance, user);
    }

    async logOut(instance: Instance, { token }: Login): Promise<void> {
        const { result } = await this.observe(() =>
            instance.request<{ logout: { success: boolean } }>(token, 'mutation { logout { success } }'),
        );
        assert.equal(result.data?.logout.success, true);
    }

    /** Sends a query as the superadmin. */
    async administer<T>(instance: Instance, query: string): Promise<T> {
        const { data } = (await this.observe(() => instance.request<T>(this.superadmin, query))).result;
        assert.ok(data, `${instance.name} rejects the superadmin`);
        return data;
    }

    assertNoTokenLogged(): void {
        for (const { name, lines } of this.instances.flatMap(instance => instance.history)) {
            assert.ok(
                !lines.some(line => this.tokens.some(token => line.includes(token))),
                `${name} has logged a token`,
            );
        }
    }

    /** One line for each method of the session cache. */
    latencies(): string[] {
        return [...new Set(this.calls.map(call => call.method))].map(method => {
            const times = this.calls.filter(call => call.method === method).map(call => call.milliseconds);
            times.sort((a, b) => a - b);
            const at = (share: number): string => `${times[Math.ceil(share * times.length) - 1].toFixed(1)} ms`;
            const over = times.filter(time => time > 50).length;
            return (
                `${method}: ${String(times.length)} calls, median ${at(0.5)}, p99 ${at(0.99)}, longest ${at(1)}, ` +
                `${String(over)} over 50 ms`
            );
        });
    }

    private async takeActivity(): Promise<{ queries: number; calls: Call[] }> {
        const running = this.instances.filter(instance => instance.history.at(-1)?.running);
        const all = await Promise.all(running.map(instance => instance.ask('takeActivity')));
        for (const instance of running) {
            await instance.child.until(
                'has no pending removal',
                async () => (await instance.ask('pendingRemovals')) === 0,
            );
        }
        const calls = all.flatMap(activity => activity.calls);
        this.calls.push(...calls);
        return { queries: all.reduce((sum, activity) => sum + activity.queries, 0), calls };
    }
}

/** Waits until the node of an ended shop is gone. An orphan is killed, and fails the test. */
export async function assertEnds(node: number): Promise<void> {
    try {
        await until('the node ends with its shop', async () => !(await isRunning(node)));
    } catch (error) {
        process.kill(node, 'SIGKILL');
        throw error;
    }
}
