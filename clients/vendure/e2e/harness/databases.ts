import { chownSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Settings } from '../shop/main';
import { Child } from './child';
import { endsWithInput, nobody } from './postgres';

export interface Database {
    readonly address: Settings['database'];
    start(): Promise<void>;
    stop(): Promise<void>;
}

/** SQLite in the memory of one server. */
export const sqlite: Database = { address: { type: 'sqljs' }, start: () => Promise.resolve(), stop: () => Promise.resolve() };

/** A MariaDB server with an empty database. It has no system tables, and listens only on a socket in its own directory. */
export class MariaDB implements Database {
    private readonly directory = mkdtempSync(join(tmpdir(), 'mariadb-'));
    readonly address = { type: 'mariadb' as const, socketPath: join(this.directory, 'socket'), username: 'shop', database: 'shop' };
    private server?: Child;

    async start(): Promise<void> {
        const data = join(this.directory, 'data');
        const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : undefined;
        mkdirSync(join(data, this.address.database), { recursive: true });
        for (const directory of user ? [this.directory, data, join(data, this.address.database)] : []) {
            chownSync(directory, nobody, nobody);
        }
        const options = { cwd: this.directory, ...user };
        const files = ['--no-defaults', `--datadir=${data}`, `--tmpdir=${this.directory}`];
        const program = existsSync('/usr/sbin/mariadbd') ? '/usr/sbin/mariadbd' : 'mariadbd';
        const flags = [`--socket=${this.address.socketPath}`, '--skip-networking', '--skip-grant-tables', '--innodb-flush-log-at-trx-commit=0'];
        const server = new Child('mariadb', 'sh', ['-c', endsWithInput('QUIT'), 'sh', program, ...files, ...flags], options);
        this.server = server;
        await server.until('accepts connections', () => server.lines.some(line => line.includes('ready for connections')));
    }

    async stop(): Promise<void> {
        await this.server?.stop();
        rmSync(this.directory, { recursive: true, force: true });
    }
}
