import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join, resolve } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { defer, directory } from './harness';

const run = promisify(execFile);

test('a shop installs the files of some platforms, npm ci works, and the registry is not asked for our packages', async t => {
    const [work, shop] = [directory(t), directory(t)];
    const asked: Array<string | undefined> = [];
    const registry = createServer((request, response) => {
        asked.push(request.url);
        response.writeHead(404).end('{}');
    }).listen(0, '127.0.0.1');
    defer(t, () => registry.close());
    await once(registry, 'listening');
    const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
    const env = { PATH: process.env.PATH, HOME: work, npm_config_registry: url, npm_config_update_notifier: 'false', npm_config_audit: 'false' };

    // The program's content does not matter here, so a script stands for the compiler.
    const GO = join(work, 'go');
    writeFileSync(GO, '#!/bin/sh\nwhile [ "$1" != -o ]; do shift; done\nmkdir -p "$(dirname "$2")"\necho >"$2"\n', { mode: 0o700 });
    const [own, other] = [`${process.platform}-${process.arch}`, 'win32-x64'];
    await run(process.execPath, [resolve(__dirname, '../scripts/pack.js'), shop, own, other, 'win32-arm64'], { env: { ...env, GO } });
    const fileOf = (part: string): string => `./${readdirSync(shop).find(name => new RegExp(`^peercache-vendure-${part}\\d+\\.`).test(name))}`;

    // The shop has what the plugin needs of others already.
    const dependencies: Record<string, string> = {};
    for (const [name, version] of Object.entries({ ioredis: '6.999.0', '@vendure/core': '3.999.0' })) {
        mkdirSync(join(work, name), { recursive: true });
        writeFileSync(join(work, name, 'package.json'), JSON.stringify({ name, version }));
        dependencies[name] = `file:${join(work, name)}`;
    }
    writeFileSync(join(shop, 'package.json'), JSON.stringify({ dependencies }));

    const npm = (...args: string[]): Promise<unknown> => run('npm', args, { cwd: shop, env });
    await npm('install', fileOf(''), fileOf(`${own}-`));
    await npm('ci');
    await npm('install', '--save-optional', '--force', fileOf(`${own}-`), fileOf(`${other}-`));
    await npm('ci');
    assert.deepEqual(asked.filter(path => path?.includes('peercache')), []);
    assert.ok(existsSync(join(shop, 'node_modules/@peercache', `vendure-${own}`, 'peercache')));
});
