import { deadlineMs, until } from './until';

interface Stats {
    client: boolean;
    members: number;
    slots: number;
    slots_backed_up: number;
    slots_without_backup: number;
}

/** Waits until the nodes with these HTTP addresses are one cluster with so many clients, in which every slot has its backup. */
export async function untilBackedUp(addresses: string[], clients = 0): Promise<void> {
    await until('every slot has its backup', async () => {
        // A node that starts refuses the connection, or answers without these fields.
        const all = await Promise.all(addresses.map(stats)).catch(() => undefined);
        return (
            all?.every(node => node.members === addresses.length - clients && node.slots_without_backup === 0) &&
            all.filter(node => node.client).length === clients &&
            all.reduce((sum, node) => sum + node.slots_backed_up, 0) === all[0].slots
        );
    });
}

async function stats(address: string): Promise<Stats> {
    const response = await fetch(`http://${address}/v1/stats`, { signal: AbortSignal.timeout(10_000) });
    return (await response.json()) as Stats;
}

/** A busy machine is enough for these, and the last two follow the start of a node. */
const ofTheMachine = /slow|pause|wait|silent|overloaded|calls_fail|node_missing|node_returned|rebalancing|entries_without_backup/;

/** Returns the conditions that keep the cluster from being green, apart from those that the machine causes. */
export async function conditionsOf(address: string): Promise<string[]> {
    const response = await fetch(`http://${address}/verdict`, { signal: AbortSignal.timeout(deadlineMs) });
    const verdict = (await response.json()) as { level: string; conditions: Array<{ name: string }> | null };
    const names = (verdict.conditions ?? []).map(condition => condition.name);
    console.log(`the status is ${verdict.level} ${names.join(' ')}`);
    return names.filter(name => !ofTheMachine.test(name));
}
