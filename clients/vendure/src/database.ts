import { Channel, Role, SettingsStoreEntry, type TransactionalConnection, User } from '@vendure/core';
import type { Row, Table } from './instances';
import { isObject } from './json';
import { ignore, within } from './time';

type DataSource = TransactionalConnection['rawConnection'];
type Manager = DataSource['manager'];
type Subscriber = DataSource['subscribers'][number];

/** What TypeORM tells of a row that was written or removed. */
interface Change {
    metadata: DataSource['entityMetadatas'][number];
    queryRunner: { isTransactionActive: boolean };
}

const key = 'peercache.instance';

function isRow(value: unknown): value is Row {
    return isObject(value) && typeof value.id === 'string' && typeof value.gossip === 'string' && typeof value.beat === 'number';
}

/** Keeps the instances in Vendure's settings store. Every shop has that table, so no migration is needed. */
export function instanceTable(source: DataSource): Table {
    // A read replica may not have the latest rows.
    async function onPrimary<T>(work: (manager: Manager) => Promise<T>): Promise<T> {
        const runner = source.createQueryRunner('master');
        try {
            return await work(runner.manager);
        } finally {
            await runner.release();
        }
    }
    return {
        write: row =>
            onPrimary(async manager => {
                const value: object = row;
                const { affected } = await manager.update(SettingsStoreEntry, { key, scope: row.id }, { value });
                if (!affected) {
                    await manager.insert(SettingsStoreEntry, { key, scope: row.id, value });
                }
            }),
        read: () =>
            onPrimary(async manager => {
                const entries = await manager.findBy(SettingsStoreEntry, { key });
                return entries.map((entry): unknown => entry.value).filter(isRow);
            }),
        remove: id =>
            onPrimary(async manager => {
                await manager.delete(SettingsStoreEntry, { key, scope: id });
            }),
    };
}

/** Returns a text that is the same for all instances of a shop on one machine. It has no password. */
export function databaseName(source: DataSource): string {
    return JSON.stringify([source.options.type, source.driver.database, source.driver.schema]);
}

/** Says whether a row is in the table that links roles to the other entity. */
function linksRoles({ metadata }: Change, other: typeof Channel | typeof User): boolean {
    const links = (target: unknown): boolean => metadata.columns.some(c => c.referencedColumn?.entityMetadata.target === target);
    return metadata.isJunction && links(Role) && links(other);
}

/**
 * Vendure clears the sessions when a role or a channel changes, before the transaction commits. Until the commit,
 * requests still read the old permissions and cache them. So this clears them again after the commit.
 *
 * Vendure does not clear them when only a role's channels change, when a user loses a role, or when an event has no
 * entity, as that of the query in deleteChannel. This does. A user who gains a role is no reason, because each new customer does.
 */
export function clearAfterCommit(source: DataSource, clear: () => Promise<void>): void {
    const changed = new WeakSet<object>(); // query runners
    const clearNow = (): Promise<void> => within(50, clear()).catch(ignore); // as long as Vendure waits for its own clear
    const note = (change: Change, isRemoval = false): Promise<void> | undefined => {
        const { metadata, queryRunner } = change;
        const isLink = linksRoles(change, Channel) || (isRemoval && linksRoles(change, User));
        if (!isLink && metadata.target !== Role && metadata.target !== Channel) {
            return undefined;
        }
        if (!queryRunner.isTransactionActive) {
            return clearNow();
        }
        changed.add(queryRunner);
        return undefined;
    };
    const subscriber: Subscriber = {
        afterInsert: note,
        afterUpdate: note,
        afterRemove: change => note(change, true),
        async afterTransactionCommit({ queryRunner }) {
            if (!queryRunner.isTransactionActive && changed.delete(queryRunner)) {
                await clearNow();
            }
        },
    };
    source.subscribers.push(subscriber);
}
