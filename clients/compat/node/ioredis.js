import assert from 'node:assert/strict';
import { once } from 'node:events';
import Redis6 from 'ioredis';
import Redis5 from 'ioredis5';
import { assertLifetime, finish, hour, urls } from './support.js';

// Version 5 speaks RESP2, and version 6 RESP3.
for (const Redis of [Redis5, Redis6]) {
  const [a, b] = urls.map((url) => new Redis(url, { db: 2, connectionName: 'test', connectTimeout: 60_000 }));

  const bytes = Buffer.from(Array.from({ length: 256 }, (_, i) => i));
  assert.equal(await a.set(bytes, bytes, 'EX', hour), 'OK');
  assert.deepEqual(await b.getBuffer(bytes), bytes);
  assertLifetime(await b.ttl(bytes), hour);
  assert.equal(await b.del(bytes, 'missing'), 1);
  assert.equal(await a.get(bytes), null);

  const counts = await a.pipeline(Array.from({ length: 200 }, () => ['incr', 'count'])).exec();
  assert.deepEqual(counts, Array.from({ length: 200 }, (_, i) => [null, i + 1]));

  const block = await a.multi().hset('user', { name: 'alice', visits: 1 }).expire('user', hour).sadd('tag', 'x', 'y').exec();
  assert.deepEqual(block, [[null, 2], [null, 1], [null, 2]]);
  assert.deepEqual({ ...(await b.hgetall('user')) }, { name: 'alice', visits: '1' });
  assert.deepEqual((await b.smembers('tag')).sort(), ['x', 'y']);
  await assert.rejects(b.get('user'), /WRONGTYPE/);

  for (const [i, client] of [a, b, a, b].entries()) {
    client.defineCommand('add', { numberOfKeys: 1, lua: 'return redis.call("incrby", KEYS[1], ARGV[1])' });
    assert.equal(await client.add('count', 10), 210 + 10 * i);
  }

  const subscriber = b.duplicate();
  assert.equal(await subscriber.subscribe('news'), 1);
  const heard = once(subscriber, 'messageBuffer');
  assert.equal(await a.publish('news', bytes), 1);
  assert.deepEqual(await heard, [Buffer.from('news'), bytes]);
  assert.equal(await subscriber.unsubscribe(), 0);
  assert.equal(await subscriber.quit(), 'OK');

  const keys = new Set((await b.scanStream({ count: 1 }).toArray()).flat());
  assert.deepEqual(keys, new Set(['count', 'tag', 'user']));
  assert.equal(await b.flushdb(), 'OK');
  assert.equal(await a.dbsize(), 0);
  assert.deepEqual([await a.quit(), await b.quit()], ['OK', 'OK']);
}
finish();
