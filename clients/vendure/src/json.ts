/** Parses a stored JSON object. It throws its own error, because those of JSON.parse would leak the value into logs. */
export function parseObject(text: string): Record<string, unknown> {
    try {
        const parsed: unknown = JSON.parse(text);
        if (isObject(parsed)) {
            return parsed;
        }
    } catch {
        // reported below
    }
    throw new Error('the stored value is no JSON object');
}

export function isObject(value: unknown): value is Record<string, unknown> {
    return typeof value === 'object' && value !== null;
}

/** The property names that lead from a document's root to one of its values. */
export type Path = string[];

/** Returns the JSON of a document, and where it has dates. Errors quote no part of the document. */
export function stringify(document: object): { text: string; dates: Path[] } {
    const dates: Path[] = [];
    const paths = new Map<unknown, Path>();
    function visit(this: Record<string, unknown>, name: string, value: unknown): unknown {
        const isDate = this[name] instanceof Date;
        if (isDate || isObject(value)) {
            const parent = paths.get(this);
            const path = parent ? [...parent, name] : [];
            if (isDate) {
                dates.push(path);
            } else {
                paths.set(value, path);
            }
        }
        return value;
    }
    try {
        return { text: JSON.stringify(document, visit), dates };
    } catch {
        throw new Error('the value cannot be written as JSON');
    }
}

/** Turns the values at these paths into dates again. */
export function restoreDates(document: Record<string, unknown>, dates: Path[]): void {
    for (const path of dates) {
        let parent: unknown = document;
        for (const [i, name] of path.entries()) {
            if (!isObject(parent) || !Object.hasOwn(parent, name)) {
                throw new Error('the stored value lacks one of its dates');
            }
            const child = parent[name];
            if (i === path.length - 1) {
                parent[name] = new Date(typeof child === 'string' ? child : NaN);
            }
            parent = child;
        }
    }
}
