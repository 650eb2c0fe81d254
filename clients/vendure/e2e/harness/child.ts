import { type ChildProcess, execFile, spawn, type SpawnOptions } from 'node:child_process';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

import { until } from './until';

export const run = promisify(execFile);

/** A process that the test has started. What it prints goes into the test's output, under its name. */
export class Child {
    readonly lines: string[] = [];
    readonly process: ChildProcess;
    private failure?: Error;

    constructor(
        readonly name: string,
        command: string,
        args: string[],
        options: SpawnOptions = {},
    ) {
        // The caller's environment may have settings for peercache or PostgreSQL.
        const env = { PATH: process.env.PATH, TMPDIR: process.env.TMPDIR, ...options.env };
        this.process = spawn(command, args, { ...options, env });
        this.process.on('error', error => (this.failure = error));
        for (const input of [this.process.stdout, this.process.stderr]) {
            if (input) {
                createInterface({ input }).on('line', line => {
                    this.lines.push(line);
                    console.error(`${name}: ${line}`);
                });
            }
        }
    }

    get running(): boolean {
        const { pid, exitCode, signalCode } = this.process;
        return pid !== undefined && exitCode === null && signalCode === null;
    }

    /** Like until, but fails at once if the process ends. */
    until<T>(what: string, attempt: () => Promise<T | false | undefined> | T | false | undefined): Promise<T> {
        return until(`${this.name} ${what}`, async () => {
            if (!this.running) {
                throw new Error(`${this.name} has ended`, { cause: this.failure });
            }
            return attempt();
        });
    }

    /** Sends the signal or, without one, closes the standard input. Returns when the process has ended. */
    async stop(signal?: NodeJS.Signals): Promise<void> {
        if (signal) {
            this.process.kill(signal);
        } else {
            this.process.stdin?.end();
        }
        await until(`${this.name} ends`, () => Promise.resolve(!this.running));
    }

    /** Returns the ids of the processes that this one has started. */
    async children(): Promise<number[]> {
        return (await processes()).filter(({ parent }) => parent === this.process.pid).map(({ id }) => id);
    }
}

export async function isRunning(id: number): Promise<boolean> {
    return (await processes()).some(other => other.id === id);
}

/** Leaves out zombies: in a container, process 1 may never collect them. */
async function processes(): Promise<Array<{ id: number; parent: number }>> {
    const { stdout } = await run('ps', ['-A', '-o', 'pid=,ppid=,stat=']);
    return [...stdout.matchAll(/^ *(\d+) +(\d+) +[^Z ]/gm)].map(([, id, parent]) => ({
        id: Number(id),
        parent: Number(parent),
    }));
}
