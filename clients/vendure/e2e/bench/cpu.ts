import { globSync, readFileSync } from 'node:fs';

/** The unit of the times in /proc. */
const tickMs = 10;

interface Usage {
    id: number;
    parent: number;
    /** Includes the children that have ended, such as PostgreSQL's for closed connections. */
    cpuMs: number;
}

/** Returns the CPU time that these processes and all their descendants have used. */
export function cpuMsOf(ids: number[]): number {
    const all = globSync('/proc/[0-9]*/stat').flatMap(readUsage);
    const total = (family: Usage[]): number =>
        family.reduce((sum, { id, cpuMs }) => sum + cpuMs + total(all.filter(({ parent }) => parent === id)), 0);
    return total(all.filter(({ id }) => ids.includes(id)));
}

function readUsage(path: string): Usage[] {
    let stat: string;
    try {
        stat = readFileSync(path, 'utf8');
    } catch {
        return []; // the process has just ended
    }
    // The program's name is in parentheses, and may contain spaces. proc_pid_stat(5) lists the fields after it.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ').map(Number);
    const [user, system, childrenUser, childrenSystem] = fields.slice(11);
    return [{ id: parseInt(stat), parent: fields[1], cpuMs: (user + system + childrenUser + childrenSystem) * tickMs }];
}
