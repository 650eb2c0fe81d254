import { createHash } from 'node:crypto';
import { type Settings, variableOf } from './options';

/** The settings of a node that depend on the instance, and not on the shop's shared configuration. */
export interface Place {
    isWorker: boolean;
    /** The node is a client, which holds no entries. */
    isClient?: boolean;
    /** Identifies the shop's database. */
    database: string;
    /** How many pairs of ports the node skips, because other instances on this host use them. */
    shift: number;
    /** The addresses of the other instances. */
    seeds: string[];
    /**
     * The gossip address of this instance's previous node. The new node reuses its port, because others may still try
     * it.
     */
    keep?: string;
}

/** Returns the environment of the node. Settings go there and not into flags, which all users can read. */
export function nodeEnv(settings: Settings, place: Place, inherited: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
    const isOurs = /^PEERCACHE_(REDIS|DATA_|CONNECT$|BINARY$)/;
    const env = Object.fromEntries(Object.entries(inherited).filter(([name]) => !isOurs.test(name)));
    const hasSecret = Boolean(settings.secret ?? env.PEERCACHE_SECRET_FILE?.trim());
    if (settings.secret && settings.secret !== env.PEERCACHE_SECRET?.trim()) {
        delete env.PEERCACHE_SECRET_FILE; // the option wins
    }
    // A node may get a port that another shop's node has just freed. Without a secret, only the cluster name, which is
    // derived from the database, stops the two shops from joining.
    const isLocal = !hasSecret && !settings.bind && !settings.join;
    const localCluster = `vendure-${createHash('sha256').update(place.database).digest('hex').slice(0, 12)}`;
    const { shift } = place;
    const bind = shifted(settings.bind ?? (hasSecret ? ':7946' : '127.0.0.1:0'), shift);
    const values = {
        // PEERCACHE_SECRET_FILE wins over PEERCACHE_SECRET, so that a secret rotation can add the file to a running
        // shop.
        secret: env.PEERCACHE_SECRET_FILE?.trim() ? undefined : settings.secret,
        advertise: settings.advertise,
        memory: settings.memory,
        cluster: settings.cluster ?? (isLocal ? localCluster : undefined),
        name: settings.name && settings.name + (place.isWorker ? '-worker' : '') + (shift > 0 ? `-${shift + 1}` : ''),
        join: [settings.join, ...place.seeds].filter(Boolean).join(','),
        bind: bind.replace(/:0$/, /:\d+$/.exec(place.keep ?? '')?.[0] ?? ':0'),
        peer: settings.peer ? shifted(settings.peer, shift) : /:0$/.test(bind) ? bind : undefined,
        http: shifted(settings.http ?? 'off', shift),
        client: place.isClient ? 'on' : env.PEERCACHE_CLIENT,
        // Vendure's logger drops the levels it does not want
        log_level: /debug/i.test(env.PEERCACHE_LOG_LEVEL ?? '') ? 'debug' : 'info',
    };
    for (const [name, value] of Object.entries(values)) {
        env[variableOf(name)] = value;
    }
    return env;
}

/**
 * Rewrites a node's message about a different cluster name if the real cause is that only one side has a secret. Nodes
 * compare cluster names before secrets, and nodeEnv generates a name for a node without a secret. `env` is the
 * environment of the node that wrote the message.
 */
export function explainSecret(message: string, env: NodeJS.ProcessEnv): string {
    const isMadeUp = (name: string): boolean => /^vendure-[0-9a-f]{12}$/.test(name);
    const hasSecret = Boolean(env.PEERCACHE_SECRET ?? env.PEERCACHE_SECRET_FILE?.trim());
    return message.replace(/belongs to cluster \\?"(.*?)\\?", not \\?"(.*?)\\?"/g, (text, theirs: string, ours: string) => {
        if (hasSecret) {
            return isMadeUp(theirs) ? 'has no secret, and this node has one' : text;
        }
        const other = 'or else it has one of the options "bind", "join" and "cluster"';
        return isMadeUp(ours) && !isMadeUp(theirs) ? `has a secret, and this node has none (${other})` : text;
    });
}

/** Moves a port up in steps of two, since a node uses two ports. Port 0 stays. */
function shifted(address: string, shift: number): string {
    return address.replace(/(?<=^["']?|:)[1-9]\d*(?=["']?$)/, port => String(Number(port) + 2 * shift));
}
