import { setTimeout as sleep } from 'node:timers/promises';

/** How long anything may take. Only a failing test waits that long. */
export const deadlineMs = 180_000;

/** Whether the tests run that take too long for each change. run.sh sets the variable. */
export const isLong = process.env.LONG_RUN === 'true';
export const longOnly = { skip: !isLong && 'needs run.sh --long' };

/** Repeats the attempt until it returns something other than false or undefined. */
export async function until<T>(what: string, attempt: () => Promise<T | false | undefined>): Promise<T> {
    const end = performance.now() + deadlineMs;
    while (performance.now() < end) {
        const result = await attempt();
        if (result !== false && result !== undefined) {
            return result;
        }
        await sleep(50);
    }
    throw new Error(`waited in vain until ${what}`);
}
