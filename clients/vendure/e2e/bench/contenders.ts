import { randomBytes } from 'node:crypto';

import { Child } from '../harness/child';
import { untilBackedUp } from '../harness/cluster';
import { freePort } from '../harness/ports';
import { endsWithInput, Postgres } from '../harness/postgres';
import { Shop, vendureWaitsMs } from '../harness/shop';
import { Visitor } from '../harness/visitor';
import { cpuMsOf } from './cpu';

/** The totals of a shop's turn. Activity defines `lookups` and `queries`. */
export interface Turn {
    product: string;
    requests: number;
    cpuMs: number;
    lookups: number;
    queries: number;
}

/** A shop with three servers and its own PostgreSQL. */
export abstract class Contender implements AsyncDisposable {
    private readonly postgres = new Postgres();
    readonly shop = new Shop(this.postgres);
    protected readonly servers = ['a', 'b', 'c'].map(name => this.shop.add(name, 'server'));
    protected cacheServer?: Child;
    protected abstract readonly product: string;

    abstract start(): Promise<void>;

    /** Returns the number of requests. It throws if one fails or shows a wrong page. */
    async serveBuyer(): Promise<number> {
        const buyer = new Visitor(this.shop);
        await buyer.buy(this.servers);
        return buyer.requests;
    }

    /** Serves one buyer after another until the time is up. Vendure waits no longer for its cache than in production. */
    async takeTurn(milliseconds: number): Promise<Turn> {
        const processes = [this.postgres.server, this.cacheServer, ...this.servers.map(server => server.child)];
        const ids = processes.flatMap(child => child?.process.pid ?? []);
        const before = cpuMsOf(ids);
        const end = performance.now() + milliseconds;
        let requests = 0;
        const { lookups, queries } = await this.shop.observe(async () => {
            do {
                requests += await this.serveBuyer();
            } while (performance.now() < end);
        }, vendureWaitsMs);
        return { product: this.product, requests, cpuMs: cpuMsOf(ids) - before, lookups, queries };
    }

    async [Symbol.asyncDispose](): Promise<void> {
        await this.shop.stop();
        await this.cacheServer?.stop();
    }
}

export class WithPlugin extends Contender {
    protected readonly product = 'peercache';

    async start(): Promise<void> {
        const secret = randomBytes(32).toString('base64');
        const addresses = [];
        for (const server of this.servers) {
            const http = `127.0.0.1:${String(await freePort())}`;
            server.use({ plugin: { secret, bind: '127.0.0.1:0', http } });
            addresses.push(http);
        }
        await this.shop.start();
        await untilBackedUp(addresses);
    }
}

export class WithRedis extends Contender {
    protected readonly product = 'Redis';

    async start(): Promise<void> {
        const [host, port] = ['127.0.0.1', await freePort()];
        const command = ['redis-server', '--bind', host, '--port', String(port), '--save', '', '--appendonly', 'no'];
        const redis = new Child('redis', 'sh', ['-c', endsWithInput('TERM'), 'sh', ...command]);
        this.cacheServer = redis;
        await redis.until('accepts connections', () => redis.lines.some(line => line.includes('Ready to accept connections')));
        for (const server of this.servers) {
            server.use({ redisCachePlugin: { redisOptions: { host, port } } });
        }
        await this.shop.start();
    }
}
