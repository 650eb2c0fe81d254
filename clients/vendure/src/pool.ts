import { Redis, type RedisOptions } from 'ioredis';
import { ignore, type Limits, within } from './time';

/** Where a node listens: a redis:// or rediss:// URL, or the path of a socket. */
export interface Target {
    address: string;
    password?: string;
    /** Runs on each new connection, and throws if the node cannot serve the shop. */
    check?: (connection: Redis) => Promise<void>;
}

export type Command = [name: string, ...args: Array<string | number>];

const maxConnections = 64; // the limit for reads, and separately for writes
const maxWaiting = 50_000;

/** Lane limits how many commands are in flight. */
class Lane {
    #running = 0;
    readonly #waiting = new Set<() => void>(); // in the order of arrival

    async enter(sendBy: number): Promise<void> {
        if (this.#running < maxConnections) {
            this.#running++;
            return;
        }
        if (this.#waiting.size >= maxWaiting) {
            throw new Error(`over ${maxWaiting} calls wait for the node`);
        }
        await new Promise<void>((resolve, reject) => {
            const proceed = (): void => {
                clearTimeout(timer);
                resolve();
            };
            const timer = setTimeout(() => {
                this.#waiting.delete(proceed);
                reject(new Error(`all ${maxConnections} connections wait for the node`));
            }, Math.max(sendBy - performance.now(), 0));
            this.#waiting.add(proceed);
        });
    }

    leave(): void {
        const [next] = this.#waiting;
        if (next) {
            this.#waiting.delete(next);
            next();
        } else {
            this.#running--;
        }
    }
}

/**
 * Pool sends each command on a connection that has no other in flight. Replies come in order, so
 * on a shared connection one slow owner would hold up the keys of all others.
 *
 * A command is sent once or never. Nothing is sent again after a reconnect.
 */
export class Pool {
    #target?: Target;
    #idle: Redis[] = [];
    readonly #open = new Set<Redis>();
    // Writes wait for a failover, and must not take the connections of reads.
    readonly #reads = new Lane();
    readonly #writes = new Lane();
    // Each callback releases a sendSettled call that is waiting because its connection was lost.
    readonly #unsettled = new Set<() => void>();

    constructor(private readonly limits: Limits) {}

    /** Closes all connections. Without a target, every command fails at once. */
    use(target?: Target): void {
        this.#target = target;
        this.#idle = [];
        this.#open.forEach(connection => this.#close(connection));
        this.#unsettled.forEach(settle => settle());
    }

    /**
     * Like send, for a command that must not take effect after the caller's next one. The node keeps executing a
     * command whose connection is lost, so that failure is reported only after `writeMs`, or once the node is gone.
     */
    async sendSettled(command: Command, sendBy: number): Promise<void> {
        const target = this.#target;
        let overAt = 0;
        try {
            await this.send(command, sendBy, () => (overAt = performance.now() + this.limits.writeMs));
        } catch (error) {
            const isReply = error instanceof Error && error.name === 'ReplyError';
            if (!isReply && target === this.#target && overAt > performance.now()) {
                await this.#settled(overAt);
            }
            throw error;
        }
    }

    /** Sends a command, unless the time `sendBy` of performance.now() passes first. */
    async send(command: Command, sendBy = performance.now() + this.limits.callMs, onSend: () => void = ignore): Promise<unknown> {
        const isRead = command[0] === 'GET';
        const lane = isRead ? this.#reads : this.#writes;
        await lane.enter(sendBy);
        let connection: Redis | undefined;
        try {
            connection = this.#takeIdle() ?? (await this.#connect());
            if (performance.now() > sendBy) {
                throw new Error('the call has waited too long, and was not sent');
            }
            const [name, ...args] = command;
            onSend();
            const reply = connection.call(name, args);
            // After a timeout the connection is closed, or its next command would wait behind the missing reply. An
            // error reply leaves it usable.
            const sentOn = connection;
            await within(isRead ? this.limits.readMs : this.limits.replyMs, reply.then(ignore, ignore)).catch((error: unknown) => {
                this.#close(sentOn);
                throw error;
            });
            return await reply;
        } finally {
            if (connection && this.#open.has(connection)) {
                this.#idle.push(connection);
            }
            lane.leave();
        }
    }

    #settled(at: number): Promise<void> {
        return new Promise(resolve => {
            const settle = (): void => {
                clearTimeout(timer);
                this.#unsettled.delete(settle);
                resolve();
            };
            const timer = setTimeout(settle, Math.max(at - performance.now(), 0)).unref();
            this.#unsettled.add(settle);
        });
    }

    #takeIdle(): Redis | undefined {
        for (let connection; (connection = this.#idle.pop()); this.#close(connection)) {
            if (connection.status === 'ready') {
                return connection;
            }
        }
        return undefined;
    }

    async #connect(): Promise<Redis> {
        const target = this.#target;
        if (!target) {
            throw new Error('the node is not running');
        }
        const options = {
            password: target.password,
            protocol: 2, // RESP3 would cost each new connection a round trip for HELLO, and no command here gains from it
            lazyConnect: true,
            retryStrategy: null,
            enableOfflineQueue: false,
            autoResendUnfulfilledCommands: false,
            enableReadyCheck: false,
            disableClientInfo: true,
        } satisfies RedisOptions;
        const isUrl = /^rediss?:\/\//.test(target.address);
        const connection = isUrl ? new Redis(target.address, options) : new Redis({ ...options, path: target.address });
        this.#open.add(connection);
        // connect() only says that the connection is closed. The event has the cause.
        const failed = new Promise<never>((_, reject) => connection.on('error', reject));
        const ready = connection.connect().then(() => target.check?.(connection));
        try {
            await within(this.limits.callMs, Promise.race([failed, ready]));
        } catch (error) {
            this.#close(connection);
            throw error;
        }
        connection.stream.unref(); // the timer of a call keeps the process alive while it runs
        return connection;
    }

    #close(connection: Redis): void {
        this.#open.delete(connection);
        // Destroy the socket directly, because disconnect() would wait for a node that does not answer.
        (connection.stream as Redis['stream'] | undefined)?.destroy();
    }
}
