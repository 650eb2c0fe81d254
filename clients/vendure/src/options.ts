/**
 * The options of the plugin. Each is also an environment variable, such as PEERCACHE_JOIN, and the
 * option wins. The node reads its other PEERCACHE_* variables too.
 */
export interface PeercacheOptions {
    /** Nodes to join, as "host" or "host:port". Instances of the shop also find each other through its database. */
    join?: string | string[];
    /** The secret of all nodes, made with `openssl rand -base64 32`. Instances on several machines need one. */
    secret?: string;
    /** The host:port for gossip, where port 0 is a free one. Default: ":7946" with a secret, and a free port on loopback without one. */
    bind?: string;
    /** The host:port for requests of other nodes. Default: the port after that of `bind`. */
    peer?: string;
    /** The address at which other nodes reach this one, if that is not where it listens. */
    advertise?: string;
    /** The node's name. It must differ from all others, and a worker appends "-worker". Default: a random one. */
    name?: string;
    /** The cluster's name. Nodes with different names never join each other. */
    cluster?: string;
    /** The node's memory for entries, in bytes or with a unit. Default: "256MiB". */
    memory?: string | number;
    /** The host:port for the node's dashboard and metrics. Default: none. */
    http?: string;
    /** The redis:// or rediss:// URL, or the socket, of a node that runs already. The plugin then starts none. */
    connect?: string;
    /** The path of the program `peercache`. Default: the one that comes with this package. */
    binary?: string;
}

const names = ['join', 'secret', 'bind', 'peer', 'advertise', 'name', 'cluster', 'memory', 'http', 'connect', 'binary'] as const;

/** The options as text. What is not set is absent. */
export type Settings = { [name in (typeof names)[number]]?: string };

export function variableOf(name: string): string {
    return `PEERCACHE_${name.toUpperCase()}`;
}

/** Checks the options, and fills them in from the environment. The node checks the values of its own flags. */
export function readSettings(options: PeercacheOptions, env: NodeJS.ProcessEnv): Settings {
    const given = Object.entries(options).filter(([, value]) => textOf(value) !== '').map(([name]) => name);
    const unknown = given.find(name => !(names as readonly string[]).includes(name));
    if (unknown) {
        throw new Error(`peercache: there is no option "${unknown}": want ${names.join(', ')}`);
    }
    const forNode = given.find(name => name !== 'connect');
    if (given.includes('connect') && forNode) {
        throw new Error(`peercache: "${forNode}" has no effect with "connect": set it on the node that runs already`);
    }
    const settings: Settings = {};
    for (const name of names) {
        const text = textOf(options[name]) || textOf(env[variableOf(name)]);
        if (text !== '') {
            settings[name] = text;
        }
    }
    if (settings.connect) {
        settings.connect = addressOf(settings.connect);
    }
    return settings;
}

function textOf(value: unknown): string {
    if (Array.isArray(value)) {
        return value.map(textOf).filter(Boolean).join(',');
    }
    if (typeof value === 'string' || typeof value === 'number') {
        return String(value).trim();
    }
    if (value === undefined || value === null) {
        return '';
    }
    throw new Error(`peercache: an option has the type ${typeof value}: want a string`);
}

/** Strips blanks and one pair of quotes, as the node does with its variables. */
export function unquoted(text: string): string {
    return text.trim().replace(/^(?:"(.*)"|'(.*)'|“(.*)”|‘(.*)’)$/s, '$1$2$3$4').trim();
}

/**
 * Percent-encodes the password in a Redis URL, unless it is encoded already. Generated passwords often contain
 * characters such as "/", which would break the URL.
 */
function withEncodedPassword(text: string): string {
    const [, scheme = 'redis://', user, password, rest] = /^(?:(rediss?:\/\/)|(?!\w+:\/\/))([^:/@[]*):(.*)@([^@]+)$/s.exec(text) ?? [];
    if (password === undefined || /[?&]password=/.test(password)) {
        return text;
    }
    let plain = password;
    try {
        plain = decodeURIComponent(password);
    } catch {
        // The password has a literal "%", so it is not encoded yet.
    }
    return `${scheme}${user}:${encodeURIComponent(plain)}@${rest}`;
}

/** Returns a URL or a socket's path. Errors do not quote the text, which may have a password. */
function addressOf(connect: string): string {
    const text = withEncodedPassword(unquoted(connect).replace(/^unix:(\/\/)?/, ''));
    if (/^rediss?:\/\//.test(text) && URL.canParse(text)) {
        return text;
    }
    if (/^[^/@]*:\d+$/.test(text) && URL.canParse(`redis://${text}`)) {
        return `redis://${text}`;
    }
    if (!text.includes('://') && /\/|\.sock$/.test(text)) {
        return text;
    }
    throw new Error('peercache: "connect" is no address: want redis://host:port, rediss://host:port or the path of a socket');
}
