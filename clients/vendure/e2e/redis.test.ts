import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';

import { Child } from './harness/child';
import { untilBackedUp } from './harness/cluster';
import { testSessions } from './harness/sessions';
import { Shop } from './harness/shop';
import { until } from './harness/until';

/** The line that a node prints when it serves. */
interface Addresses {
    gossip: string;
    http: string;
    redis: string;
}

describe('two servers with a strategy for Redis, on two peercache processes', () => {
    const shop = new Shop();
    const a = shop.add('a', 'server');
    const b = shop.add('b', 'server');
    const nodes: Child[] = [];
    let second: Addresses;

    async function startNode(name: string, ...flags: string[]): Promise<Addresses> {
        const program = process.env.PEERCACHE_PROGRAM;
        assert.ok(program, 'PEERCACHE_PROGRAM is not set: run this test with run.sh');
        const node = new Child(name, program, [
            ...['-bind', '127.0.0.1:0', '-http', '127.0.0.1:0', '-redis', '127.0.0.1:0'],
            ...['-redis-cache', 'vendure-session-cache:*=vendure-session-cache,keep-deleted=1m,tags=user.id'],
            ...['-redis-cache', 'vendure-cache:*=vendure-cache,tags=tags'],
            ...['-leave-with-stdin', 'true', '-log-level', 'warn', ...flags],
        ]);
        nodes.push(node);
        return JSON.parse(await node.until('serves', () => node.lines.find(line => line.startsWith('{')))) as Addresses;
    }

    function useRedis({ redis }: Addresses): { redis: { host: string; port: number } } {
        const [host, port] = redis.split(':');
        return { redis: { host, port: Number(port) } };
    }

    before(async () => {
        const first = await startNode('node of a');
        second = await startNode('node of b', '-join', first.gossip);
        await untilBackedUp([first.http, second.http]);
        a.use(useRedis(first));
        b.use(useRedis(second));
        await shop.start();
    });
    after(async () => {
        console.log(shop.latencies().join('\n'));
        try {
            await shop.stop();
        } finally {
            await Promise.all(nodes.map(node => node.stop('SIGKILL')));
        }
    });

    testSessions(shop, a, b);

    it('a server that ends gets an answer to its QUIT', async () => {
        await b.child.stop('SIGTERM');
        await until('b has printed the answer', () => Promise.resolve(b.child.lines.includes('QUIT: OK')));
    });

    it('the plugin uses a node that runs already, and shares the sessions of that strategy', async () => {
        const earlier = await shop.newLogin(a);
        b.use({ plugin: { connect: `redis://${second.redis}` } });
        await b.start();
        assert.deepEqual(await b.child.children(), [], 'the plugin must start no node');
        await shop.assertCached(b, earlier);
        // The plugin removes a new session before it caches it, so this node's keep-deleted keeps it out for a minute.
        const later = await shop.newLogin(a);
        assert.equal(await b.userOf(later.token), later.user);
        await shop.logOut(b, earlier);
        await shop.assertRejected(a, earlier);
    });
});
