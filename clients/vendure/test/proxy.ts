import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { defer, directory } from './harness';

/** Proxy stands between the plugin and a node, and fails or holds the commands that match a pattern. */
export class Proxy {
    /** Gets an error that quotes the command, as Redis's errors may. */
    fail?: RegExp;
    /** How that error begins. */
    error = 'ERR out of order';
    /** Loses its connection. */
    cut?: RegExp;
    /** Waits for release(). */
    hold?: RegExp;
    readonly held: Array<() => void> = [];
    readonly seen: string[] = [];

    private constructor(readonly socket: string) {}

    static async start(t: TestContext, node: string): Promise<Proxy> {
        const proxy = new Proxy(join(directory(t), 'proxy.sock'));
        const server = createServer(client => proxy.#serve(client, connect(node))).listen(proxy.socket);
        defer(t, () => server.close());
        await once(server, 'listening');
        return proxy;
    }

    release(): void {
        this.hold = undefined;
        this.held.splice(0).forEach(send => send());
    }

    heal(): void {
        this.fail = this.cut = undefined;
        this.release();
    }

    // The plugin sends one command at a time on a connection, and the tests send short ones.
    #serve(client: Socket, node: Socket): void {
        node.on('error', () => client.destroy()).pipe(client);
        client.on('error', () => undefined).on('close', () => node.destroy());
        client.on('data', data => {
            const command = data.toString().split('\r\n').filter((_, i) => i > 0 && i % 2 === 0).join(' ');
            this.seen.push(command);
            if (this.fail?.test(command)) {
                client.write(`-${this.error}, with args beginning with: ${command}\r\n`);
            } else if (this.cut?.test(command)) {
                client.destroy();
            } else if (this.hold?.test(command)) {
                this.held.push(() => node.write(data));
            } else {
                node.write(data);
            }
        });
    }
}
