import assert from 'node:assert/strict';
import KeyvRedis from '@keyv/redis';
import Keyv from 'keyv';
import { finish, hour, urls, waitFor } from './support.js';

// With a listener for errors, Keyv would turn them into misses.
function open(url, namespace) {
  const store = new KeyvRedis({ url, socket: { connectTimeout: 60_000 } }, { throwOnErrors: true });
  return new Keyv({ store, namespace });
}
const [a, b] = urls.map((url) => open(url, 'shop'));
const other = open(urls[0], 'other');

assert.equal(await a.set('item', { price: 3 }, hour * 1000), true);
assert.deepEqual(await b.get('item'), { price: 3 });
assert.equal(await b.has('item'), true);
assert.equal(await b.delete('item'), true);
assert.equal(await a.delete('item'), false);
assert.equal(await a.get('item'), undefined);

// Keyv checks the expiry itself, so only its store shows that the server drops the key.
await a.set('brief', 1, 50);
await waitFor(async () => (await b.store.get('brief')) === undefined);

const keys = Array.from({ length: 50 }, (_, i) => `key${i}`);
await a.setMany(keys.map((key, value) => ({ key, value, ttl: hour * 1000 })));
assert.deepEqual(await b.getMany(['key7', 'missing', 'key9']), [7, undefined, 9]);
assert.deepEqual(await b.hasMany(['key7', 'missing']), [true, false]);
assert.deepEqual(await b.deleteMany(keys.slice(40)), Array(10).fill(true));
const found = new Set();
for await (const [key] of a.store.iterator()) found.add(key);
assert.deepEqual(found, new Set(keys.slice(0, 40)));

await other.set('key0', 'stays');
await b.clear();
assert.deepEqual(await a.hasMany(keys), keys.map(() => false));
assert.equal(await other.get('key0'), 'stays');
finish();
