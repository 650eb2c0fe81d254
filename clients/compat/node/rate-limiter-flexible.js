import assert from 'node:assert/strict';
import Redis from 'ioredis';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { assertLifetime, connect, finish, hour, urls, waitFor } from './support.js';

// One instance uses ioredis, and the other node-redis.
const stores = [
  { storeClient: new Redis(urls[0], { connectTimeout: 60_000 }) },
  { storeClient: await connect(urls[1]), useRedisPackage: true },
];
const limiters = (options) => stores.map((store) => new RateLimiterRedis({ ...store, ...options }));

// The limiter rejects both at the limit and after an error.
function allowed(limiter, key) {
  return limiter.consume(key).then(
    () => true,
    (reason) => (reason instanceof RateLimiterRes ? false : Promise.reject(reason)),
  );
}

const [a, b] = limiters({ points: 50, duration: hour });
const tries = await Promise.all(Array.from({ length: 200 }, (_, i) => allowed(i % 2 ? a : b, 'alice')));
assert.equal(tries.filter(Boolean).length, 50);
const state = await b.get('alice');
assert.equal(state.consumedPoints, 200);
assertLifetime(state.msBeforeNext / 1000, hour);

assert.equal((await a.reward('alice', 151)).remainingPoints, 1);
assert.deepEqual([await allowed(b, 'alice'), await allowed(a, 'alice')], [true, false]);
assert.equal(await b.delete('alice'), true);
assert.equal(await allowed(a, 'alice'), true);
await a.block('bob', hour);
assert.equal(await allowed(b, 'bob'), false);

// The window ends, although each refused try writes the counter.
const brief = limiters({ points: 1, duration: 1 });
assert.equal(await allowed(brief[0], 'carol'), true);
await waitFor(() => allowed(brief[1], 'carol'));
finish();
