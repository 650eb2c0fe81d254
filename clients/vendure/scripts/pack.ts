// Builds the program for each platform, and packs it and the plugin.
//
//     node build/scripts/pack.js OUT [PLATFORM...]
//
// For a release, ARTIFACTS names GoReleaser's list of the programs that it has built, NOTICES the licences of what they
// link, and VERSION the release.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { packageOf, platforms } from '../src/binary';

type Manifest = Record<string, unknown>;

interface Artifact {
    type: string;
    goos?: string;
    goarch?: string;
    path: string;
}

const { ARTIFACTS, NOTICES, VERSION = '' } = process.env;
const home = resolve(__dirname, '../..');
const top = resolve(home, '../..');

function pack(directory: string, manifest: Manifest, out: string): void {
    writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest, null, 2) + '\n');
    cpSync(join(top, 'LICENSE'), join(directory, 'LICENSE'));
    mkdirSync(out, { recursive: true });
    const file = execFileSync('npm', ['pack', '--silent', '--pack-destination', out], { cwd: directory, encoding: 'utf8' });
    console.log(join(out, file.trim()));
}

function writeProgram(platform: string, to: string): void {
    const [GOOS, GOARCH] = platforms[platform] ?? [];
    if (!ARTIFACTS) {
        execFileSync(process.env.GO ?? 'go', ['build', '-trimpath', '-ldflags=-s -w', '-o', to, './cmd/peercache'], {
            cwd: top,
            env: { ...process.env, GOOS, GOARCH, CGO_ENABLED: '0' },
            stdio: 'inherit',
        });
        return;
    }
    const artifacts = JSON.parse(readFileSync(ARTIFACTS, 'utf8')) as Artifact[];
    const built = artifacts.find(({ type, goos, goarch }) => type === 'Binary' && goos === GOOS && goarch === GOARCH);
    if (!built) {
        throw new Error(`pack: ${ARTIFACTS} has no program for ${platform}`);
    }
    cpSync(resolve(top, built.path), to);
}

function packBinary(platform: string, plugin: Manifest, stage: string, out: string): void {
    const { name, file } = packageOf(platform);
    const directory = join(stage, platform);
    writeProgram(platform, join(directory, file));
    if (NOTICES) {
        cpSync(NOTICES, join(directory, 'THIRD-PARTY'));
    }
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
    plugin.version = ARTIFACTS ? VERSION.replace(/^v/, '') : plugin.version;
    const stage = mkdtempSync(join(tmpdir(), 'peercache-pack-'));
    try {
        names.forEach(platform => packBinary(platform, plugin, stage, out));
        const directory = join(stage, 'plugin');
        for (const part of ['build/src', 'README.md']) {
            cpSync(join(home, part), join(directory, part), { recursive: true });
        }
        // For a dependency, even an optional one, npm would ask the registry. This only lets pnpm and Yarn find the packages.
        const peerDependenciesMeta = Object.fromEntries(all.map(platform => [packageOf(platform).name, { optional: true }]));
        const manifest = { ...plugin, private: undefined, scripts: undefined, devDependencies: undefined, overrides: undefined };
        pack(directory, { ...manifest, peerDependenciesMeta }, out);
        if (ARTIFACTS) {
            // From a registry, the plugin brings the program for its platform along.
            const optionalDependencies = Object.fromEntries(names.map(platform => [packageOf(platform).name, plugin.version]));
            pack(directory, { ...manifest, optionalDependencies }, join(out, 'registry'));
        }
    } finally {
        rmSync(stage, { recursive: true, force: true });
    }
}

main(process.argv.slice(2));
