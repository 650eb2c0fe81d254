import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';

import { Child, run } from './child';
import type { Database } from './databases';

/** PostgreSQL refuses to run as root. This is the id of the user and the group "nobody". */
export const nobody = 65534;

/** A script that signals the server when the standard input ends, so that it ends with the test, however that ends. */
export function endsWithInput(signal: 'QUIT' | 'TERM'): string {
    return `"$@" & trap "" INT TERM HUP; read -r _; kill -${signal} $!; wait`;
}

/** A PostgreSQL server with an empty database. It listens only on a socket in its own directory. */
export class Postgres implements Database {
    readonly address = {
        type: 'postgres' as const,
        host: mkdtempSync(join(tmpdir(), 'postgres-')),
        port: 15432, // a part of the socket's name
        username: 'shop',
        database: 'postgres',
    };
    server?: Child;

    async start(): Promise<void> {
        const { host: cwd, port, username, database } = this.address;
        const programs = findPrograms();
        const user = process.getuid?.() === 0 ? { uid: nobody, gid: nobody } : undefined;
        if (user) {
            chownSync(cwd, user.uid, user.gid);
        }
        const initdb = ['-D', 'data', '-U', username, '--auth=trust', '--encoding=UTF8', '--no-locale', '--no-sync'];
        await run(join(programs, 'initdb'), initdb, { cwd, ...user });

        const postgres = [join(programs, 'postgres'), '-D', 'data', '-h', '', '-k', cwd, '-p', String(port), '-F'];
        const quiet = ['-c', 'log_min_messages=fatal'];
        this.server = new Child('postgres', 'sh', ['-c', endsWithInput('QUIT'), 'sh', ...postgres, ...quiet], { cwd, ...user });
        await this.server.until('accepts connections', () =>
            run(join(programs, 'pg_isready'), ['-h', cwd, '-p', String(port), '-U', username, '-d', database]).then(
                () => true,
                () => false,
            ),
        );
    }

    async stop(): Promise<void> {
        await this.server?.stop();
        rmSync(this.address.host, { recursive: true, force: true });
    }
}

/** Looks on PATH, and then where Debian puts the programs. */
function findPrograms(): string {
    const debian = '/usr/lib/postgresql';
    const versions = existsSync(debian) ? readdirSync(debian) : [];
    const found = [...(process.env.PATH ?? '').split(delimiter), ...versions.map(v => join(debian, v, 'bin'))].find(
        directory => ['initdb', 'postgres', 'pg_isready'].every(program => existsSync(join(directory, program))),
    );
    if (!found) {
        throw new Error(`initdb is neither on PATH nor in ${debian}: install PostgreSQL (Debian: postgresql)`);
    }
    return found;
}
