/** The platforms that have a package, by their names in Node, with their GOOS and GOARCH. */
export const platforms: Record<string, [goos: string, goarch: string] | undefined> = {
    'linux-x64': ['linux', 'amd64'],
    'linux-arm64': ['linux', 'arm64'],
    'darwin-x64': ['darwin', 'amd64'],
    'darwin-arm64': ['darwin', 'arm64'],
    'win32-x64': ['windows', 'amd64'],
    'win32-arm64': ['windows', 'arm64'],
};

export function packageOf(platform: string): { name: string; file: string } {
    return { name: `@peercache/vendure-${platform}`, file: platform.startsWith('win32') ? 'peercache.exe' : 'peercache' };
}

/** Returns the path of the program in the package of a platform. */
export function findBinary(platform = `${process.platform}-${process.arch}`): string {
    const { name, file } = packageOf(platform);
    const other = 'build cmd/peercache and give its path as the option "binary"';
    if (!platforms[platform]) {
        throw new Error(`there is no binary for ${platform}: ${other}`);
    }
    try {
        return require.resolve(`${name}/${file}`);
    } catch {
        throw new Error(`the package ${name} is missing: install its file from "make vendure-packages" beside the plugin, without --omit=optional, or ${other}`);
    }
}
