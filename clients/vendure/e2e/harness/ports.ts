import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';

import { until } from './until';

const given = new Set<number>();

/** The port is below those that the system hands out, so no connection takes it while its node restarts. */
export function freePort(): Promise<number> {
    return until('a port is free', async () => {
        const port = randomInt(20_000, 32_000);
        const server = createServer().listen(port, '127.0.0.1');
        try {
            await once(server, 'listening');
        } catch {
            return false;
        }
        await once(server.close(), 'close');
        return !given.has(port) && given.add(port) && port;
    });
}
