export type Level = 'debug' | 'info' | 'warn' | 'error';

/** Log takes one line. A line never has a token, a key or a value. */
export type Log = (level: Level, message: string) => void;

const quietMs = 10_000;

/** Returns a Log that prints the same text at most every 10 seconds, and says how many it left out. */
export function quiet(log: Log): (level: Level, text: string, cause: unknown) => void {
    const last = new Map<string, { at: number; skipped: number }>(); // stays small, because the texts are constants
    return (level, text, cause) => {
        const now = performance.now();
        const before = last.get(text);
        if (before && now - before.at < quietMs) {
            before.skipped++;
            return;
        }
        last.set(text, { at: now, skipped: 0 });
        const more = before?.skipped ? ` (and ${before.skipped} more since the last such line)` : '';
        log(level, `${text}: ${reason(cause)}${more}`);
    };
}

/** Returns only the message of an error. The errors of ioredis also carry the command's arguments. */
export function reason(error: unknown): string {
    if (error instanceof AggregateError) {
        return error.errors.map(reason).join(', ');
    }
    const message = error instanceof Error ? error.message : String(error);
    return message.replace(/, with args beginning with.*/s, '');
}
