import { until } from './until';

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
