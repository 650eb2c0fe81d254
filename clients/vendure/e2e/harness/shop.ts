import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';

import type { Settings } from '../shop/main';
import type { Activity, Call } from '../shop/probe';
import { isRunning } from './child';
import { type Catalog, fillCatalog } from './catalog';
import type { Database } from './databases';
import { Instance } from './instance';
import { Postgres } from './postgres';
import { deadlineMs, until } from './until';

/** Vendure stops waiting for a call of the session cache after this time. */
export const vendureWaitsMs = 50;

export interface Login {
    user: string;
    token: string;
}

/** The activity of all instances during a step. */
export interface Observation<T> extends Activity {
    result: T;
}

/** A database and its instances, and what a test does with them. */
export class Shop {
    readonly instances: Instance[] = [];
    /** The token of the superadmin's session. */
    superadmin = '';
    catalog!: Catalog;
    /** Waits until the cluster is whole again. */
    settle = (): Promise<unknown> => Promise.resolve();
    private readonly password = randomUUID();
    private readonly calls: Call[] = [];
    private readonly tokens: string[] = [];
    private users = 0;

    constructor(private readonly database: Database = new Postgres()) {}

    add(name: string, role: Settings['role'], options?: { poolSize?: number; extra?: object }): Instance {
        const superadmin = { identifier: 'superadmin', password: this.password };
        const database = { ...this.database.address, ...options } as Settings['database'];
        const instance = new Instance(name, { role, database, superadmin });
        this.instances.push(instance);
        return instance;
    }

    /** Starts the database and all instances. The first one creates the tables, and fills them before the others cache a channel. */
    async start(): Promise<void> {
        const [first, ...others] = this.instances;
        await this.database.start();
        await first.start(true);
        this.superadmin = await this.tokenOf(first, 'superadmin');
        this.catalog = await fillCatalog(async <T>(query: string) => (await first.request<T>(this.superadmin, query)).data ?? assert.fail(query));
        await Promise.all(others.map(instance => instance.start()));
    }

    /** Ends every process, whatever has happened before. */
    async stop(): Promise<void> {
        try {
            const children = this.instances.flatMap(instance => instance.history).filter(child => child.running);
            const found = await Promise.allSettled(children.map(child => child.children()));
            await Promise.all(children.map(child => child.stop('SIGKILL')));
            await Promise.all(found.flatMap(ids => (ids.status === 'fulfilled' ? ids.value.map(assertEnds) : [])));
        } finally {
            await this.database.stop();
        }
    }

    /**
     * Takes a step, and waits for all cache calls that it has caused. By default Vendure waits for the cache meanwhile,
     * so that a busy machine neither adds queries nor hides a wrong hit.
     */
    async observe<T>(step: () => Promise<T>, patienceMs = deadlineMs): Promise<Observation<T>> {
        const before = await this.takeActivity(patienceMs);
        const result = await step();
        const activity = await this.takeActivity(vendureWaitsMs);
        return { ...activity, result, disturbed: before.disturbed || activity.disturbed };
    }

    /** Repeats a step until the cache has answered in time. Every result must be the wanted one. */
    observeInTime<T>(step: () => Promise<T>, want: T, message: string): Promise<Observation<T>> {
        return until('the cache answers in time', async () => {
            const seen = await this.observe(step);
            assert.deepEqual(seen.result, want, message);
            return !seen.disturbed && seen;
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

    /** Logs in, and returns when that instance serves the session from the cache. No other instance is asked. */
    async logIn(instance: Instance, user: string): Promise<Login> {
        const login = { user, token: await this.tokenOf(instance, user) };
        await this.untilCached(instance, login);
        return login;
    }

    async untilCached(instance: Instance, { user, token }: Login): Promise<void> {
        await until(`${instance.name} has cached the session of ${user}`, async () => {
            const { result, queries } = await this.observe(() => instance.userOf(token));
            assert.equal(result, user);
            return queries === 0;
        });
    }

    /** Makes an administrator, which clears the plugin's sessions, and logs in. A logout ends all sessions of a user, so tests share none. */
    async newLogin(instance: Instance, roleIds: string[] = ['1']): Promise<Login> {
        const user = `user${String(++this.users)}@shop.example`;
        const input = `{ firstName: "A", lastName: "User", emailAddress: "${user}", password: "${this.password}",
      roleIds: ${JSON.stringify(roleIds)} }`;
        await this.administer(instance, `mutation { createAdministrator(input: ${input}) { id } }`);
        return this.logIn(instance, user);
    }

    /** Makes users who may only log in, each with a session that is not cached yet. That clears no session. */
    async newUsers(server: Instance, count: number): Promise<Login[]> {
        const users = Array.from({ length: count }, () => `user${String(++this.users)}@shop.example`);
        await server.rest('createUsers', users);
        const logins: Login[] = [];
        for (const user of users) {
            logins.push({ user, token: await server.rest('logIn', user) });
        }
        this.tokens.push(...logins.map(({ token }) => token));
        return logins;
    }

    async newUser(server: Instance): Promise<Login> {
        const [login] = await this.newUsers(server, 1);
        await this.untilCached(server, login);
        return login;
    }

    /** Makes a user who may read products. Its new role clears the plugin's sessions. */
    async newClerk(server: Instance): Promise<Login> {
        const user = `user${String(++this.users)}@shop.example`;
        return { user, token: await server.rest('createClerk', user) };
    }

    /** Returns with the response, whatever the plugin still does. */
    async logOut(instance: Instance, { token }: Pick<Login, 'token'>, api?: 'shop'): Promise<void> {
        const { data } = await instance.request<{ logout: { success: boolean } }>(token, 'mutation { logout { success } }', api);
        assert.equal(data?.logout.success, true);
    }

    /** Starts a request that reads a session from the database, and holds it there. The result lets it go on, and returns its user. */
    async holdRead(instance: Instance, { token }: Login, patienceMs = deadlineMs): Promise<() => Promise<string | undefined>> {
        await this.observe(async () => instance.ask('makeStale', await until('the session is cached', () => instance.ask('cachedSession', token))));
        await instance.ask('setPatience', patienceMs);
        const resume = await instance.hold(`read ${token}`, () => instance.userOf(token));
        await instance.ask('setPatience', vendureWaitsMs);
        return resume;
    }

    /** Sends a query as the superadmin. */
    async administer<T>(instance: Instance, query: string): Promise<T> {
        const { data } = await instance.request<T>(this.superadmin, query);
        assert.ok(data, `${instance.name} rejects the superadmin`);
        return data;
    }

    /** Changes the product that can be on sale. Vendure deletes its cached facet values after the response, and this waits for that. */
    async setFacetValues(instance: Instance, ids: string[]): Promise<void> {
        const removals = await instance.ask('cacheDeletes');
        await this.administer(instance, `mutation { updateProduct(input: { id: "${this.catalog.onSale.product}", facetValueIds: ${JSON.stringify(ids)} }) { id } }`);
        await instance.child.until('has deleted the cached facet values', async () => (await instance.ask('cacheDeletes')) > removals);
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

    private async tokenOf(instance: Instance, user: string): Promise<string> {
        const query = `mutation { login(username: "${user}", password: "${this.password}") { __typename } }`;
        const { token } = await instance.request(undefined, query);
        assert.ok(token, `${user} cannot log in`);
        this.tokens.push(token);
        return token;
    }

    private async takeActivity(patienceMs: number): Promise<Activity> {
        const running = this.instances.filter(instance => instance.history.at(-1)?.running);
        await Promise.all(running.map(instance => instance.ask('setPatience', patienceMs)));
        const all = await Promise.all(running.map(instance => instance.ask('takeActivity')));
        for (const instance of running) {
            await instance.child.until(
                'has no pending removal',
                async () => (await instance.ask('pendingRemovals')) === 0,
            );
        }
        const calls = all.flatMap(activity => activity.calls);
        this.calls.push(...calls);
        const sum = (counter: 'queries' | 'lookups'): number => all.reduce((total, activity) => total + activity[counter], 0);
        return { queries: sum('queries'), lookups: sum('lookups'), calls, disturbed: all.some(activity => activity.disturbed) };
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
