// One process of the shop: a server or the worker. The test starts it with its Settings as JSON,
// and calls its Probe over the IPC channel.

import { PeercachePlugin } from '@peercache/vendure';
import {
    bootstrap,
    bootstrapWorker,
    DefaultLogger,
    DefaultSchedulerPlugin,
    LogLevel,
    type VendureConfig,
} from '@vendure/core';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';

import { Gate } from './gate';
import { Probe, SessionQueries } from './probe';
import { RedisSessions } from './redis-sessions';

export interface Settings {
    role: 'server' | 'worker';
    database: { host: string; port: number; username: string; database: string };
    /** Whether this process creates the tables. */
    synchronize?: boolean;
    /** The shop uses the plugin, with these options. */
    plugin?: Parameters<typeof PeercachePlugin.init>[0];
    /** The shop keeps its sessions at this Redis address. */
    redis?: { host: string; port: number };
    superadmin: { identifier: string; password: string };
}

export interface Question {
    method: keyof Probe;
    args: unknown[];
}

/** The first answer has no question. It is the port of a server, and 0 for the worker. */
export interface Answer {
    result?: unknown;
    error?: string;
}

function configure(settings: Settings, queries: SessionQueries): VendureConfig {
    return {
        apiOptions: { hostname: '127.0.0.1', port: 0, cors: false },
        authOptions: {
            tokenMethod: 'bearer',
            superadminCredentials: settings.superadmin,
            // With bcrypt, logins would take most of the test's time.
            passwordHashingStrategy: {
                hash: password => Promise.resolve(password),
                check: (password, hash) => Promise.resolve(password === hash),
            },
            // Vendure reads a session again when its copy is older than this. No test takes so long.
            sessionCacheTTL: '1h',
            ...(settings.redis && { sessionCacheStrategy: new RedisSessions(settings.redis) }),
        },
        dbConnectionOptions: {
            type: 'postgres',
            ...settings.database,
            synchronize: settings.synchronize,
            logger: queries,
            subscribers: [Gate],
        },
        logger: new DefaultLogger({ level: LogLevel.Warn, timestamp: false }),
        paymentOptions: { paymentMethodHandlers: [] },
        plugins: [DefaultSchedulerPlugin.init(), ...(settings.plugin ? [PeercachePlugin.init(settings.plugin)] : [])],
        // The task that cleans sessions would be counted if it ran during a test.
        schedulerOptions: { tasks: [] },
    };
}

async function start(settings: Settings): Promise<{ probe: Probe; port: number }> {
    const queries = new SessionQueries();
    const config = configure(settings, queries);
    if (settings.role === 'worker') {
        return { probe: new Probe((await bootstrapWorker(config)).app, queries), port: 0 };
    }
    const app = await bootstrap(config);
    const { port } = (app.getHttpServer() as Server).address() as AddressInfo;
    return { probe: new Probe(app, queries), port };
}

async function ask(probe: Probe, { method, args }: Question): Promise<Answer> {
    try {
        return { result: await (probe[method] as (...args: unknown[]) => unknown).apply(probe, args) };
    } catch (error) {
        return { error: String(error) };
    }
}

async function main(): Promise<void> {
    const send = (answer: Answer): unknown => process.send?.(answer);
    // The channel closes when the test ends, also if it is killed.
    process.on('disconnect', () => process.exit(1));
    const { probe, port } = await start(JSON.parse(process.argv[2]) as Settings);
    process.on('message', (question: Question) => void ask(probe, question).then(send));
    send({ result: port });
}

main().catch((error: unknown) => {
    console.error(error);
    process.exit(1);
});
