import type { CachedSession } from '@vendure/core';
import type { QueryRunner } from './database';
import type { Lag } from './lag';
import { everything, idOf, type Removal } from './removals';
import type { Store } from './store';
import { ignore, within } from './time';

const maxRemovals = 10_000; // a transaction with so many clears all sessions instead
const maxLeases = 10_000;

export class Transaction {
    /** 1, plus the number of its open savepoints. */
    depth = 0;
    /** If it reads from a snapshot, the earliest time of that, by performance.now(). */
    snapshotAt?: number;
    /** The sessions that it makes stale, by idOf. */
    readonly stale = new Map<string, Removal | undefined>();
    /** The sessions that it has inserted, by token. No other connection finds them yet. */
    readonly created = new Map<string, CachedSession | undefined>();
    /** The shop's deletes and clears in this process meanwhile, by idOf. They do not name their transaction. */
    readonly deleted = new Map<string, Removal>();
    /** Counts its statements that update or delete sessions. `named` has the count at each event that named a session. */
    writes = 0;
    readonly named = new Set<number>();
    changesAccess = false;
    rowId?: string;

    /** After a query that names no session, any of the deletes may have been meant for it, and has come too early. */
    repeats(): Removal[] {
        return this.writes > this.named.size ? [...this.deleted.values()] : [];
    }

    removals(): Removal[] {
        const all = [...this.stale.values(), ...this.repeats()].filter(removal => removal !== undefined);
        return all.length < maxRemovals ? all : [everything];
    }
}

/** Transactions knows the open transactions of this process, and sends the removals of each at its end. */
export class Transactions {
    readonly #open = new Map<QueryRunner, Transaction>();
    readonly #leases = new Map<string, number>(); // when this process first saw each lease

    constructor(private readonly sessions: Pick<Store, 'remove'>, private readonly lag: Lag) {}

    of(runner: QueryRunner): Transaction {
        return this.#open.getOrInsertComputed(runner, () => new Transaction());
    }

    list(): Transaction[] {
        this.#open.keys().filter(runner => runner.isReleased).forEach(runner => void this.end(runner)); // a failed rollback has no event
        return [...this.#open.values()];
    }

    /** Sends a removal now, and notes it in the open transactions, which may have to repeat it. */
    removeEarly(removal: Removal): Promise<void> {
        for (const { created, deleted } of this.list()) {
            created.delete(removal.name);
            if (deleted.size < maxRemovals) {
                deleted.set(idOf(removal), removal);
            }
        }
        return this.sessions.remove(removal);
    }

    /** Ends a transaction or a savepoint. Only a commit that was heard may delete its row, once the removals hold. */
    async end(runner: QueryRunner, deleteRow?: (id: string) => Promise<void>): Promise<void> {
        const transaction = this.of(runner);
        if (runner.isTransactionActive && !runner.isReleased) {
            transaction.depth--;
            return;
        }
        this.#open.delete(runner);
        const removing = this.remove(transaction.removals());
        this.lag.settled().then(async holds => holds && transaction.rowId && deleteRow?.(transaction.rowId)).catch(ignore);
        await removing;
    }

    /** The caller holds a database connection, so in GraphQL this waits only 50 ms, as Vendure does for its own removals. */
    async remove(removals: Removal[]): Promise<void> {
        if (removals.length > 0) {
            await within(50, Promise.all(removals.map(removal => this.sessions.remove(removal)))).catch(ignore);
            await this.lag.holdCaller();
        }
    }

    /**
     * Says whether a load that starts now may read a snapshot from before the lease, and so from before the last removal
     * of its key. A loader does not name its transaction, so each open one counts. A later request then fills the lease.
     */
    mayPredate(lease: string): boolean {
        if (this.#leases.size >= maxLeases) {
            this.#leases.clear();
        }
        return this.list().some(({ snapshotAt }) => snapshotAt && snapshotAt <= this.#leases.getOrInsert(lease, performance.now()));
    }
}
