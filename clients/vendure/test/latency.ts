// Prints how long the calls of the session strategy take on a cluster of two. It asserts nothing.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { CachedSession } from '@vendure/core';
import { Instance, MemoryTable } from './harness';

const calls = 2000;

async function measure(name: string, call: (token: string) => Promise<unknown>): Promise<void> {
    const times: number[] = [];
    for (let i = 0; i < calls; i++) {
        const start = performance.now();
        await call(`token-${i}`);
        times.push(performance.now() - start);
    }
    times.sort((a, b) => a - b);
    const at = (share: number): string => `${times[Math.ceil(share * calls) - 1]?.toFixed(2)} ms`;
    console.log(`${name}: median ${at(0.5)}, 99th percentile ${at(0.99)}, slowest ${at(1)}`);
}

async function main(): Promise<void> {
    const alive = setInterval(() => undefined, 1000);
    const table = new MemoryTable();
    const [a, b] = [await new Instance({}).start(undefined, table), await new Instance({}).start(undefined, table)];
    const [line = ''] = readFileSync(resolve(__dirname, '../../../../testdata/vendure-sessions.jsonl'), 'utf8').split('\n');
    const sample = { ...(JSON.parse(line) as CachedSession), expires: new Date(Date.now() + 3_600_000) };
    await measure('set', token => a.put({ ...sample, token }));
    await measure('get on the other instance', token => b.sessions.get(token));
    await measure('delete', token => a.sessions.delete(token));
    await measure('clear', () => a.sessions.clear());
    console.log(`${b.client.stats().sessions.hits} of ${calls} gets were hits`);
    await a.client.stop();
    await b.client.stop();
    clearInterval(alive);
}

void main();
