import { Channel, Role, SettingsStoreEntry, type TransactionalConnection } from '@vendure/core';
import type { Row, Table } from './instances';
import { isObject } from './json';
import { ignore, within } from './time';

type DataSource = TransactionalConnection['rawConnection'];
type Manager = DataSource['manager'];
type Subscriber = DataSource['subscribers'][number];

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

/**
 * Vendure clears the sessions when a role or a channel changes, before the transaction commits. Until the commit,
 * requests still read the old permissions and cache them. So this clears them again after the commit.
 */
export function clearAfterCommit(source: DataSource, clear: () => Promise<void>): void {
    const changed = new WeakSet<object>(); // query runners
    const note = ({ entity, queryRunner }: { entity?: unknown; queryRunner: { isTransactionActive: boolean } }): void => {
        if ((entity instanceof Role || entity instanceof Channel) && queryRunner.isTransactionActive) {
            changed.add(queryRunner);
        }
    };
    const subscriber: Subscriber = {
        afterInsert: note,
        afterUpdate: note,
        afterRemove: note,
        async afterTransactionCommit({ queryRunner }) {
            if (!queryRunner.isTransactionActive && changed.delete(queryRunner)) {
                await within(50, clear()).catch(ignore); // as long as Vendure waits for its own clear
            }
        },
    };
    source.subscribers.push(subscriber);
}
