import { createHash } from 'node:crypto';
import { type Settings, variableOf } from './options';

/** What differs between the processes that run one configuration. */
export interface Place {
    isWorker: boolean;
    /** The node is a client, which holds no entries. */
    isClient?: boolean;
    /** Identifies the shop's database. */
    database: string;
    /** How many times the ports were taken by another instance on this host. */
    shift: number;
    /** The addresses of the other instances. */
    seeds: string[];
    /** The gossip address of this instance's last node, which others may be looking for. */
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
    // A free port may pass from one shop's node to another's. Without a secret, only the name keeps them apart.
    const isLocal = !hasSecret && !settings.bind && !settings.join;
    const localCluster = `vendure-${createHash('sha256').update(place.database).digest('hex').slice(0, 12)}`;
    const { shift } = place;
    const bind = shifted(settings.bind ?? (hasSecret ? ':7946' : '127.0.0.1:0'), shift);
    const values = {
        // The file wins over the variable, so that a rotation can add it to a running shop.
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
        log_level: /debug/i.test(env.PEERCACHE_LOG_LEVEL ?? '') ? 'debug' : 'info', // Vendure's logger filters
    };
    for (const [name, value] of Object.entries(values)) {
        env[variableOf(name)] = value;
    }
    return env;
}

/**
 * Nodes compare their cluster's names before their secrets, and nodeEnv makes up a name for a node without a secret.
 * This puts the real cause into a message of the node that has the environment `env`.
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
