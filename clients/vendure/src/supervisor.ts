import { findBinary } from './binary';
import { Child } from './child';
import type { Instances } from './instances';
import { type Level, type Log, reason } from './log';
import { nodeEnv, type Place } from './node-env';
import type { Settings } from './options';
import type { Target } from './pool';
import { backoff, ignore, type Limits } from './time';

const maxShift = 32;
const maxPauseMs = 10_000;
const stableMs = 30_000; // a node that has run for so long is restarted at once

/** Returns the level for a line of the node's log. Two of its warnings are ordinary in a shop. */
export function levelOf(level: Level, message: string, join = ''): Level {
    if (message.startsWith('cluster: a write was refused, because a recent deletion')) {
        return 'debug'; // it follows every change of a role, and counts in refusedSets
    }
    // An address from the database leads nowhere once its instance has ended.
    const namesJoin = join.split(/[\s,]+/).some(entry => entry !== '' && message.includes(entry));
    return message.startsWith('cluster: entries of Join lead to no member') && !namesJoin ? 'info' : level;
}

/** Supervisor keeps one node running, in the cluster of the shop's other instances. */
export class Supervisor {
    restarts = 0;

    readonly #settings: Settings;
    readonly #place: Place;
    #child?: Child;
    #serving = false;
    #stopped = false;
    #failures = 0;
    #restartTimer?: NodeJS.Timeout;
    #aloneTimer?: NodeJS.Timeout;
    #clientTimer?: NodeJS.Timeout;

    constructor(
        settings: Settings,
        shop: Pick<Place, 'isWorker' | 'database'>,
        private readonly instances: Instances,
        private readonly limits: Limits,
        private readonly log: Log,
        private readonly onTarget: (target?: Target) => void,
    ) {
        this.#settings = settings;
        this.#place = { isWorker: shop.isWorker, database: shop.database, shift: 0, seeds: [] };
    }

    get members(): number {
        return this.#serving ? (this.#child?.members ?? 0) : 0;
    }

    /** Returns when the node serves. */
    async start(): Promise<void> {
        await this.#launch();
        if (this.#settings.join) {
            this.#watchForLoneliness();
        }
    }

    async stop(): Promise<void> {
        this.#stopped = true;
        clearTimeout(this.#restartTimer);
        clearInterval(this.#aloneTimer);
        clearInterval(this.#clientTimer);
        await this.#child?.stop();
    }

    /**
     * Each instance publishes its address before it reads the others. So of two that start at the same
     * time, at least one finds the other. It starts its node again, to join before it serves.
     */
    async #launch(): Promise<void> {
        const place = this.#place;
        place.seeds = await this.instances.publish('');
        if (await this.#launchClient()) {
            return;
        }
        for (let round = 1; ; round++) {
            const child = await this.#spawn();
            const { gossip, target } = await child.started;
            place.keep = gossip;
            const seeds = await this.instances.publish(gossip);
            // The last round takes what it has. Instances notices if that was not enough.
            if (seeds.every(seed => place.seeds.includes(seed)) || round === 5) {
                this.#serve(child, target);
                return;
            }
            await child.stop();
            place.seeds = seeds;
        }
    }

    /**
     * A worker is a client of the servers. If none serves it, as when it runs alone or they are too old, it
     * becomes a member: the result is false.
     */
    async #launchClient(): Promise<boolean> {
        const place = this.#place;
        const hasSeeds = place.seeds.length > 0 || this.#settings.join !== undefined;
        place.isClient = place.isWorker && hasSeeds && !process.env.PEERCACHE_CLIENT?.trim();
        if (!place.isClient) {
            return false;
        }
        try {
            const child = await this.#spawn();
            const { gossip, target } = await child.started;
            if (gossip === '') {
                this.#serve(child, target);
                this.#watchClient(child);
                return true;
            }
            await child.stop(); // an older `binary` has no clients
        } catch (error) {
            if (!/no member serves this client|all members must be upgraded/.test(reason(error))) {
                throw error;
            }
            this.log('info', `the worker's node starts as a member: ${reason(error)}`);
        }
        place.isClient = false;
        return false;
    }

    /** Ends a client that no member serves at two looks in a row. The next node gets the addresses that the database has then. */
    #watchClient(child: Child): void {
        let looks = 0;
        this.#clientTimer = setInterval(() => {
            looks = child.isUnserved ? looks + 1 : 0;
            if (looks === 2) {
                child.stop().catch(ignore);
            }
        }, this.limits.beatMs).unref();
    }

    /** Starts a process. If another instance on this host has its ports, it takes the next ones. */
    async #spawn(): Promise<Child> {
        const place = this.#place;
        const binary = this.#settings.binary ?? findBinary();
        const log: Log = (level, message) => this.log(levelOf(level, message, this.#settings.join), message);
        for (;;) {
            if (this.#stopped) {
                throw new Error('the shop is ending');
            }
            const child = (this.#child = new Child(binary, nodeEnv(this.#settings, place, process.env), log));
            try {
                await child.started;
                return child;
            } catch (error) {
                await child.stop();
                const isTaken = /address already in use|only one usage of each socket/i.test(reason(error));
                const isPublished = /[\d\]]:\d+(,\d+)?$/.test(this.#settings.advertise ?? ''); // those ports cannot move
                if (isTaken && place.keep) {
                    place.keep = undefined;
                } else if (isTaken && !isPublished && place.shift < maxShift && (await this.instances.sharesHost())) {
                    place.shift++;
                    place.seeds = await this.instances.publish('');
                } else if (!this.#settings.secret && reason(error).includes('listens on loopback only')) {
                    throw new Error(`other instances run on other hosts, so this one needs their "secret": ${reason(error)}`);
                } else {
                    throw error;
                }
            }
        }
    }

    #serve(child: Child, target: Target): void {
        const since = performance.now();
        this.#serving = true;
        this.onTarget(target);
        void child.ended.catch(reason).then(how => {
            this.#serving = false;
            this.onTarget(undefined);
            clearInterval(this.#clientTimer);
            if (!this.#stopped && child.isUnserved) {
                this.#restart('no server serves the worker\'s node', 'warn');
            } else if (!this.#stopped) {
                this.restarts++;
                this.#failures = performance.now() - since > stableMs ? 0 : this.#failures;
                this.#restart(`the node has ended: ${how}`);
            }
        });
    }

    #restart(why: string, level: Level = 'error'): void {
        const pause = backoff(this.#failures++, maxPauseMs);
        this.log(level, `${why}. It starts again in ${pause} ms, and until then every get misses`);
        this.#restartTimer = setTimeout(() => {
            this.#launch().catch((error: unknown) => {
                if (!this.#stopped) {
                    this.#restart(`the node cannot start: ${reason(error)}`);
                }
            });
        }, pause).unref();
    }

    /** Warns once each time that the node is alone at two looks in a row. Its start is the first. */
    #watchForLoneliness(): void {
        let looks = this.members === 1 ? 1 : 0;
        this.#aloneTimer = setInterval(() => {
            looks = this.members === 1 && !this.#place.isClient ? looks + 1 : 0;
            if (looks === 2) {
                this.log('warn', `the node is alone, although "join" is ${this.#settings.join}. If other nodes run, check the address and the ports`);
            }
        }, this.limits.aloneMs).unref();
    }
}
