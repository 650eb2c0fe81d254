import { connect, type NetConnectOpts } from 'node:net';

/** `closed` means that nothing listens. `unknown` is any other error, such as a lack of file descriptors. */
export type Outcome = 'alive' | 'closed' | 'silent' | 'unknown';

/**
 * Opens a connection of its own to host:port or a socket's path, and closes it again. With a request it also waits for
 * the first bytes of the reply. It does not keep the process alive.
 */
export function probe(address: string, ms: number, request?: string): Promise<Outcome> {
    const [, host, port] = /^\[?([^/]*?)\]?:(\d+)$/.exec(address) ?? [];
    const options: NetConnectOpts = port ? { host, port: Number(port) } : { path: address };
    return new Promise<Outcome>(resolve => {
        const socket = connect({ ...options, timeout: ms }).unref();
        const end = (outcome: Outcome): void => {
            socket.destroy();
            resolve(outcome);
        };
        socket.on('connect', () => (request ? socket.write(request) : end('alive')));
        socket.on('data', () => end('alive')).on('timeout', () => end('silent')).on('close', () => end('unknown'));
        socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'ENOENT' || code === 'ECONNREFUSED' ? 'closed' : 'unknown'));
    }).catch(() => 'unknown'); // the port is out of range
}
