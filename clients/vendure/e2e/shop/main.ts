// One process of the shop: a server or the worker. The test starts it with its Settings as JSON,
// and calls its Probe over the IPC channel.

import {
    bootstrap,
    bootstrapWorker,
    DefaultLogger,
    DefaultSchedulerPlugin,
    dummyPaymentHandler,
    LogLevel,
    type PasswordHashingStrategy,
    RandomBytesApiKeyStrategy,
    RedisCachePlugin,
    type VendureConfig,
} from '@vendure/core';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

import { Gate } from './gate';
import { PeercachePlugin } from './plugin';
import { Probe, SessionQueries } from './probe';
import { RedisSessions } from './redis-sessions';

export interface Settings {
    role: 'server' | 'worker';
    database: VendureConfig['dbConnectionOptions'];
    /** Whether this process creates the tables. */
    synchronize?: boolean;
    /** The shop uses the plugin, with these options. */
    plugin?: Parameters<typeof PeercachePlugin.init>[0];
    /** The shop keeps its sessions at this Redis address. */
    redis?: { host: string; port: number };
    /** The shop uses Vendure's own plugin for Redis, with these options. */
    redisCachePlugin?: Parameters<typeof RedisCachePlugin.init>[0];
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

// With bcrypt, logins and API keys would take most of the test's time.
const hashingStrategy: PasswordHashingStrategy = {
    hash: password => Promise.resolve(password),
    check: (password, hash) => Promise.resolve(password === hash),
};

let probe: Probe;

/** A REST route that calls the Probe. */
function rest({ body }: { body: Question }, response: ServerResponse): void {
    void ask(body).then(answer => response.end(JSON.stringify(answer)));
}

function configure(settings: Settings, queries: SessionQueries): VendureConfig {
    const handler = (request: IncomingMessage, response: ServerResponse): void => void probe.answerAndFail(request, response);
    return {
        apiOptions: { hostname: '127.0.0.1', port: 0, cors: false, middleware: [{ route: 'answer-and-fail', handler }, { route: 'rest', handler: rest }] },
        authOptions: {
            tokenMethod: ['bearer', 'api-key'],
            requireVerification: false,
            superadminCredentials: settings.superadmin,
            passwordHashingStrategy: hashingStrategy,
            adminApiKeyStrategy: new RandomBytesApiKeyStrategy({ hashingStrategy }),
            // Vendure reads a session again when its copy is older than this. No test takes so long.
            sessionCacheTTL: '1h',
            ...(settings.redis && { sessionCacheStrategy: new RedisSessions(settings.redis) }),
        },
        dbConnectionOptions: {
            ...settings.database,
            synchronize: settings.synchronize,
            logger: queries,
            subscribers: [Gate],
        },
        logger: new DefaultLogger({ level: LogLevel.Warn, timestamp: false }),
        paymentOptions: { paymentMethodHandlers: [dummyPaymentHandler] },
        plugins: [
            DefaultSchedulerPlugin.init(),
            ...(settings.plugin ? [PeercachePlugin.init(settings.plugin)] : []),
            ...(settings.redisCachePlugin ? [RedisCachePlugin.init(settings.redisCachePlugin)] : []),
        ],
        // The task that cleans sessions would be counted if it ran during a test.
        schedulerOptions: { tasks: [] },
    };
}

async function start(settings: Settings): Promise<number> {
    const queries = new SessionQueries();
    const config = configure(settings, queries);
    if (settings.role === 'worker') {
        probe = new Probe((await bootstrapWorker(config)).app, queries);
        return 0;
    }
    const app = await bootstrap(config);
    probe = new Probe(app, queries);
    const server = app.getHttpServer() as Server;
    server.keepAliveTimeout = 0; // a busy server could close an idle connection just as the test uses it again
    return (server.address() as AddressInfo).port;
}

async function ask({ method, args }: Question): Promise<Answer> {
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
    const port = await start(JSON.parse(process.argv[2]) as Settings);
    process.on('message', (question: Question) => void ask(question).then(send));
    send({ result: port });
}

main().catch((error: unknown) => {
    console.error(error);
    process.exit(1);
});
