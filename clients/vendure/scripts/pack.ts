// Builds the program for each platform, and packs it and the plugin.
//
//     node build/scripts/pack.js OUT [PLATFORM...]
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { packageOf, platforms } from '../src/binary';

type Manifest = Record<string, unknown>;

const home = resolve(__dirname, '../..');
const top = resolve(home, '../..');

function pack(directory: string, manifest: Manifest, out: string): void {
    writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest, null, 2) + '\n');
    cpSync(join(top, 'LICENSE'), join(directory, 'LICENSE'));
    const file = execFileSync('npm', ['pack', '--silent', '--pack-destination', out], { cwd: directory, encoding: 'utf8' });
    console.log(join(out, file.trim()));
}

function packBinary(platform: string, plugin: Manifest, stage: string, out: string): void {
    const [GOOS, GOARCH] = platforms[platform] ?? [];
    const { name, file } = packageOf(platform);
    const directory = join(stage, platform);
    execFileSync(process.env.GO ?? 'go', ['build', '-trimpath', '-ldflags=-s -w', '-o', join(directory, file), './cmd/peercache'], {
        cwd: top,
        env: { ...process.env, GOOS, GOARCH, CGO_ENABLED: '0' },
        stdio: 'inherit',
    });
    const [os, cpu] = platform.split('-');
    const { version, license, repository } = plugin;
    const description = `The peercache node for ${platform}, which @peercache/vendure starts`;
    // Without preferUnplugged, Yarn would keep the program in a zip file.
    pack(directory, { name, version, description, license, repository, os: [os], cpu: [cpu], preferUnplugged: true }, out);
}

function main([outArgument, ...chosen]: string[]): void {
    const all = Object.keys(platforms);
    const names = chosen.length > 0 ? chosen.flatMap(name => name.split(',')) : all;
    const unknown = names.find(name => !all.includes(name));
    if (!outArgument || unknown !== undefined) {
        console.error(`pack: want a directory, and platforms out of ${all.join(' ')}`);
        process.exit(2);
    }
    const out = resolve(outArgument);
    const plugin = JSON.parse(readFileSync(join(home, 'package.json'), 'utf8')) as Manifest;
    const stage = mkdtempSync(join(tmpdir(), 'peercache-pack-'));
    try {
        mkdirSync(out, { recursive: true });
        names.forEach(platform => packBinary(platform, plugin, stage, out));
        const directory = join(stage, 'plugin');
        for (const part of ['build/src', 'README.md']) {
            cpSync(join(home, part), join(directory, part), { recursive: true });
        }
        // For a dependency, even an optional one, npm would ask the registry. This only lets pnpm and Yarn find the packages.
        const peerDependenciesMeta = Object.fromEntries(all.map(platform => [packageOf(platform).name, { optional: true }]));
        pack(directory, { ...plugin, private: undefined, scripts: undefined, devDependencies: undefined, peerDependenciesMeta }, out);
    } finally {
        rmSync(stage, { recursive: true, force: true });
    }
}

main(process.argv.slice(2));
