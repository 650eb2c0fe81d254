import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { parseObject } from './json';
import type { Level, Log } from './log';
import { patternFlags } from './patterns';
import type { Target } from './pool';
import { type Outcome, probe } from './probe';
import { ignore, within } from './time';

/** The name and addresses of a node that has started to serve. */
export interface Started {
    name: string;
    /** The node's gossip address. It is empty for a client node. */
    gossip: string;
    target: Target;
}

const startMs = 45_000; // the node gives up after 30 s
const leaveMs = 30_000; // the node gives up after its -leave-timeout
const maxSocketPath = 100; // macOS takes 104 bytes
const levels: Record<string, Level | undefined> = { DEBUG: 'debug', INFO: 'info', WARN: 'warn', ERROR: 'error' };

/** Returns a new path for a socket. The node makes its directory with mode 0700, and removes it unless it is killed. */
function socketPath(): string {
    const rest = join(`peercache-${randomBytes(8).toString('hex')}`, 'node.sock');
    const path = join(tmpdir(), rest);
    return Buffer.byteLength(path) <= maxSocketPath ? path : join('/tmp', rest);
}

/**
 * Child is one process of the program `peercache`. It leaves the cluster when its standard input
 * ends, so it also ends when the shop is killed. It never keeps the shop's process alive.
 */
export class Child {
    /** Rejects with the program's own message if it ends before it serves. */
    readonly started: Promise<Started>;
    /** Resolves when the process has ended, with its exit status or signal and any error output. */
    readonly ended: Promise<string>;
    /** The number of members in the node's last log line that had one. */
    members = 1;
    /** True while the node runs as a client and its log says that no member serves it. */
    isUnserved = false;

    /** The path of the node's socket. Without one it listens on loopback. */
    readonly socket?: string;

    readonly #process: ChildProcessWithoutNullStreams;
    #complaint = ''; // the start of the stderr output that is not a log record, such as a start error or a panic

    constructor(binary: string, env: NodeJS.ProcessEnv, hasSocket: boolean, private readonly log: Log) {
        const socket = (this.socket = hasSocket ? socketPath() : undefined);
        const password = randomBytes(32).toString('hex');
        const flags = ['-redis', socket ? `unix:${socket}` : '127.0.0.1:0', '-leave-with-stdin', 'true', '-log-format', 'json'];
        this.#process = spawn(binary, [...flags, ...patternFlags], {
            env: { ...env, PEERCACHE_REDIS_PASSWORD: password },
            detached: true, // Ctrl-C must not end the node while the shop still serves
            windowsHide: true,
        });
        const { stdin, stdout, stderr } = this.#process;
        stdin.on('error', () => undefined); // the end of the process is reported below
        this.#process.unref();
        for (const pipe of [stdin, stdout, stderr]) {
            (pipe as Socket).unref();
        }
        createInterface(stderr).on('line', line => this.#forward(line));
        this.ended = new Promise<string>(resolve => {
            this.#process.on('error', error => resolve(error.message));
            this.#process.on('close', (status, signal) => {
                const how = signal ? `signal ${signal}` : `exit status ${status}`;
                resolve(this.#complaint ? `${this.#complaint.trim()} (${how})` : how);
            });
        }).finally(() => socket && rm(dirname(socket), { recursive: true, force: true }).catch(ignore));
        const announced = new Promise<string>((resolve, reject) => {
            createInterface(stdout).once('line', resolve);
            this.ended.then(how => reject(new Error(how)), reject);
        });
        this.started = within(startMs, announced).then(line => {
            const { name, gossip, redis } = parseObject(line) as Record<'name' | 'gossip' | 'redis', string>;
            return { name, gossip, target: { address: socket ?? `redis://${redis}`, password } };
        });
    }

    /** Finds out whether the node still answers on a new connection. Any reply counts. */
    async probe(ms: number): Promise<Outcome> {
        const { address, password } = (await this.started).target;
        return probe(this.socket ?? address.replace('redis://', ''), ms, `AUTH ${password}\r\n`);
    }

    kill(): void {
        this.#process.kill('SIGKILL');
    }

    /** Lets the node hand its entries over, and waits for its end. */
    async stop(): Promise<void> {
        this.#process.stdin.end();
        try {
            await within(leaveMs, this.ended);
        } catch {
            this.log('error', `the node has not left within ${leaveMs} ms, and is killed`);
            this.kill();
            await within(leaveMs, this.ended);
        }
    }

    #forward(line: string): void {
        let record: Record<string, unknown>;
        try {
            record = parseObject(line);
        } catch {
            this.#complaint = `${this.#complaint}${line}\n`.slice(0, 4096);
            return;
        }
        if (typeof record.members === 'number') {
            this.members = record.members;
        }
        if (/^cluster: (no member serves this client|enough members again)/.test(String(record.msg))) {
            this.isUnserved = record.level === 'WARN';
        }
        const details = Object.entries(record)
            .filter(([name]) => !['time', 'level', 'msg'].includes(name))
            .map(([name, value]) => ` ${name}=${JSON.stringify(value)}`);
        this.log(levels[String(record.level)] ?? 'info', String(record.msg) + details.join(''));
    }
}
